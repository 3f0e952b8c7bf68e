using OvirtSpm.Linux;
using OvirtSpm.Node.Offline;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Local.Hosting;
using OvirtSpm.Storage.Local.Sources.Cache;
using OvirtSpm.Storage.LvmThin.Linked;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Wires up the cache processes that serve unfetched templates.</summary>
static class TemplateServing
{
    /// <summary>Each domain has its own servers, so that it never stops one that another domain is using.</summary>
    public static ITemplateServers Servers(Guid domain) => new CacheProcesses(
        Environment.ProcessPath ?? throw new InvalidOperationException("this process has no executable"),
        $"{CacheProcesses.DefaultCaches}/{domain}", $"{CacheProcesses.DefaultSockets}/{domain}");

    /// <param name="ready">Called once the socket accepts connections.</param>
    public static Task ServeAsync(string order, Action ready, CancellationToken stop)
    {
        var asked = CacheOrder.Read(order);
        // Log to a file, because the parent stops reading this process's output once it is ready.
        var log = new LineLog(
            (_, text) => File.AppendAllText(Path.ChangeExtension(asked.Socket, ".log"), $"{NodeLog.ForTerminal(DateTime.UtcNow, text)}\n"));
        var sources = LocalPlace.Ports(Environment.MachineName, CommandPorts.Scratch.Value).Templates;
        return CacheServer.RunAsync(asked, sources, new UnixVolumeServer(), ThisHost.BootClock, log, async () =>
        {
            // If this process replaces a killed one, guests are waiting for the reconnection.
            await NbdDevices.ReconnectAsync(asked.Socket, $"{asked.Template}", stop);
            ready();
        }, stop);
    }
}
