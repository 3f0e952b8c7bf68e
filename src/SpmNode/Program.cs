if (args is ["node", ..])
{
    TieredCompilation.RestartWithout();
}
// Only nodes have metrics. Setting up those of the HTTP client would take a tenth of a short command's time.
if (args is ["status" or "complete" or "disk" or "volume" or "snapshot" or "guest" or "host" or "task" or "libvirt", ..])
{
    AppContext.SetSwitch("System.Diagnostics.Metrics.Meter.IsSupported", false);
}
return await OvirtSpm.SpmNode.Cli.SpmCommand.RunAsync(args);
