using OvirtSpm.Walk;

return args is ["walk", .. var rest]
    ? WalkCommand.Run(rest)
    : await TestProgram.RunAsync(args, SelfRegisteredExtensions.AddSelfRegisteredExtensions);
