return await OvirtSpm.SpmNode.Cli.SpmCommand.RunAsync(args);
