using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Host;
using OvirtSpm.Node.Setup;

namespace OvirtSpm.SpmNode.Setup;

/// <summary>The step of <c>spm init</c> and <c>spm join</c> that does what <c>spm libvirt setup</c> does, before the node runs.</summary>
/// <param name="config">The path of the settings file. libvirt's hook finds only the node of the default one.</param>
sealed class LibvirtStep(string config)
{
    const string Later = "run 'spm libvirt setup' while the node runs";

    readonly bool applies = config == HostSettings.DefaultFile && Environment.IsPrivilegedProcess && LibvirtSetup.IsInstalled;

    public string[][] Rows
    {
        get
        {
            if (!applies)
            {
                return [];
            }
            return LibvirtSetup.IsRunning
                ? [["libvirt", $"gets the hook, the AppArmor rules and the storage pool '{DomainDisks.LibvirtPool}', and is reloaded"]]
                : [["libvirt", $"is not running: start it, and {Later}"]];
        }
    }

    /// <summary>Why libvirt was not set up, with the remedy. The host joins its pool regardless.</summary>
    public string? Warning { get; private set; }

    /// <returns>Whether anything may have changed.</returns>
    public async Task<bool> RunAsync(NodeOptions node, Guid domain, Action<string> report)
    {
        if (!applies)
        {
            return false;
        }
        if (!LibvirtSetup.IsRunning)
        {
            Warning = $"libvirt was not set up, because it is not running. Start it, and {Later}.";
            return false;
        }
        var changed = false;
        try
        {
            // libvirt starts a pool only if its directory exists. The node fills it once the pool is defined.
            var links = new DiskLinks(SocketPlace.OfDisks(SocketPlace.Of(node, domain), node.State), Path.Combine(node.State, "disks"));
            Directory.CreateDirectory(Path.GetDirectoryName(links.Folder)!);
            links.Create();
            return await LibvirtSetup.RunAsync(DomainDisks.LibvirtPool, links.Folder, what =>
            {
                changed = true;
                report(what);
            });
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            Warning = $"libvirt was not set up: {failed.Message.TrimEnd().TrimEnd('.')}. Correct the cause, and {Later}.";
            return changed;
        }
    }
}
