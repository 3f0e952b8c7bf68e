using OvirtSpm.Lab.Hosts;

// `demo …` is what ./spm runs where this kernel has no device-mapper; anything else runs the tests.
return args is ["demo", .. var options]
    ? await LabDemo.ShowAsync(options)
    : await TestProgram.RunAsync(args, OvirtSpm.Lab.SelfRegisteredExtensions.AddSelfRegisteredExtensions);
