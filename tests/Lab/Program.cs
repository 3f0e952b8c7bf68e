using OvirtSpm.Lab.Hosts;
using Xunit.Runner.InProc.SystemConsole;

// `demo …` is what ./spm runs where this kernel has no device-mapper; anything else runs the tests.
return args is ["demo", .. var options] ? await LabDemo.ShowAsync(options) : await ConsoleRunner.Run(args);
