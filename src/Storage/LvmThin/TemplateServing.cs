using OvirtSpm.Linux;
using OvirtSpm.Node.Offline;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Local.Hosting;
using OvirtSpm.Storage.Local.Sources.Cache;
using OvirtSpm.Storage.LvmThin.Linked;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Templates that are used before they are fetched, and the process that serves one of them.</summary>
static class TemplateServing
{
    /// <summary>Of one domain: what it does not need any more another one may still read.</summary>
    public static ITemplateServers Servers(Guid domain) => new CacheProcesses(
        Environment.ProcessPath ?? throw new InvalidOperationException("this process has no executable"), $"{CacheProcesses.UsualKept}/{domain}", $"{CacheProcesses.UsualSockets}/{domain}");

    /// <param name="ready">Called when it answers.</param>
    public static Task ServeAsync(string order, Action ready, CancellationToken stop)
    {
        var asked = CacheOrder.Read(order);
        // Whoever started this process does not listen any more when it answers.
        var log = new LineLog((_, text) => File.AppendAllText(Path.ChangeExtension(asked.Socket, ".log"), $"{NodeLog.ForPeople(DateTime.UtcNow, text)}\n"));
        var sources = LocalPlace.Ports(Environment.MachineName, CommandPorts.Scratch.Value).Templates;
        return CacheServer.RunAsync(asked, sources, new UnixVolumeServer(), ThisHost.BootClock, log, async () =>
        {
            // Guests that read from a process that was killed wait for this.
            await NbdDevices.ReconnectAsync(asked.Socket, $"{asked.Template}", stop);
            ready();
        }, stop);
    }
}
