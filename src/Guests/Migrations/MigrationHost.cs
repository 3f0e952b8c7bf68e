using OvirtSpm.Coordination;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Migrations;

/// <summary>What both ends of a migration need from their host.</summary>
/// <param name="Members">Null if this node has no TLS.</param>
/// <param name="ProbeAsync">Finds out whether the machine with a node's URL is on the network.</param>
sealed record MigrationHost(
    AttachmentService Disks, DiskSources Sources, OtherDomains Others, GuestFolder Folder, IMembers? Members,
    Func<string, Task<HostSign>> ProbeAsync, Func<Guid, IMigratingGuest> Libvirt)
{
    static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1), QueryTimeout = TimeSpan.FromSeconds(3);
    static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20), LongestPause = TimeSpan.FromSeconds(1);

    public LiveHost Live => Disks.Host;

    public Guid Domain => Live.Membership.ControlArea.Uuid;

    /// <summary>The path is the same on both hosts, and the guests' AppArmor rules cover it.</summary>
    public static string SocketOf(Guid migration, string stream) => $"{SocketFolderOf(migration)}/{stream}.sock";

    /// <returns>A directory that only root can enter.</returns>
    public static string CreateSocketFolder(Guid migration)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(SocketFolderOf(migration))!);
        return Directory.CreateDirectory(SocketFolderOf(migration), PrivateFile.Mode | UnixFileMode.UserExecute).FullName;
    }

    public static void DeleteSocketFolder(Guid migration)
    {
        if (Directory.Exists(SocketFolderOf(migration)))
        {
            Directory.Delete(SocketFolderOf(migration), recursive: true);
        }
    }

    public async Task<string> UrlOfPeerAsync(MigrationNote note) => (await Live.Membership.ReadRecordAsync(note.Peer))?.Url ?? "";

    public bool IsDefined(TunnelRequest migration) => LibvirtFiles.TryRead(Folder.DefinitionOf(migration.Name))?.Uuid == migration.Guest;

    /// <summary>libvirt is not asked, because it may be down. Another guest may have the same name on this host.</summary>
    public bool HasQemu(TunnelRequest migration) => !LibvirtFiles.HasExited(Folder.Root, migration.Name)
        && (LibvirtFiles.TryRead(LibvirtFiles.StatusFile(Folder.Root, migration.Name))?.Uuid ?? migration.Guest) == migration.Guest;

    /// <summary>libvirt takes this for a crash. It would take its own <c>destroy</c> for the wish of a user.</summary>
    public void Kill(TunnelRequest migration, string why)
    {
        if (Live.Libvirt.TryKill(migration.Guest, migration.Name))
        {
            Live.Log.Warn($"this host's copy of guest '{migration.Name}' was destroyed, because {why}");
        }
    }

    /// <returns>How the guest uses each domain in which it has writable disks, and whether a domain's node has not answered.</returns>
    public async Task<(List<DiskUseReply> Uses, bool HasSilence)> UsesAsync(Guid guest)
    {
        var (replies, hasSilence) = await Others.AskAllAsync(new DefinitionStep.Use($"{guest}"), QueryTimeout);
        return ([.. replies.Select(reply => reply.Use).Append(Sources.OwnUse(guest)).OfType<DiskUseReply>()], hasSilence);
    }

    /// <summary>One probe may be lost on a link that a migration fills.</summary>
    public async Task<bool> IsGoneAsync(string url) =>
        await ProbeAsync(url) != HostSign.Answers && await ProbeAsync(url) != HostSign.Answers;

    /// <summary>A host that loses its power closes no connection.</summary>
    /// <returns>True once the host is gone; false if the token has fired first.</returns>
    public async Task<bool> AwaitLossAsync(string url, CancellationToken stop)
    {
        do
        {
            await Pause.ForAsync(ProbeInterval, Live.Clock, stop);
        }
        while (!stop.IsCancellationRequested && !await IsGoneAsync(url));
        return !stop.IsCancellationRequested;
    }

    /// <summary>Repeats a step until it returns true, or the node stops. The next node then finds the note.</summary>
    public async Task SettleAsync(MigrationNote note, Func<Task<bool>> step)
    {
        DeleteSocketFolder(note.Migration.Id);
        for (var pause = FirstPause; !Live.Ending.IsCancellationRequested; pause = pause < LongestPause ? 1.5 * pause : pause)
        {
            try
            {
                if (await step())
                {
                    return;
                }
            }
            catch (Exception failed)
            {
                Defects.Note(failed, "settling a migration");
                DiagnosticLog.Migration.Debug($"the migration of guest '{note.Migration.Name}' is not settled yet: {failed.Message}");
            }
            await Pause.ForAsync(pause, Live.Clock, Live.Ending);
        }
    }

    static string SocketFolderOf(Guid migration) => $"/run/spm/migration-{migration:N}";
}
