namespace OvirtSpm.Coordination;

/// <summary>A service of a node that runs until it is cancelled.</summary>
sealed class BackgroundLoop(string name, Func<CancellationToken, Task> run)
{
    /// <summary>Any exception that ends the loop early is logged as a defect. The node keeps serving its guests.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        try
        {
            await run(stop);
        }
        catch (Exception failed) when (!stop.IsCancellationRequested)
        {
            Defects.Log(failed, DiagnosticLog.Node, $"the background service '{name}'");
        }
    }
}
