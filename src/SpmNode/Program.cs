OvirtSpm.Terminal.PlainConsole.Use();
return await OvirtSpm.SpmNode.Cli.SpmCommand.RunAsync(args);
