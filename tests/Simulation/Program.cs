using OvirtSpm.Simulation.Campaigns;

// The simulation is the program of its own tests: `simulate` searches seeds, anything else runs the tests.
return args is ["simulate", .. var rest]
    ? SimulateCommand.Run(rest)
    : await TestProgram.RunAsync(args, OvirtSpm.Simulation.SelfRegisteredExtensions.AddSelfRegisteredExtensions);
