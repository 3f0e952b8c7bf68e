using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Runs;
using OvirtSpm.Guests.Store;
using OvirtSpm.Linux;
using OvirtSpm.Node.Setup;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary>The part of libvirt's hook that concerns registered guests. It runs after all domains have attached their disks.</summary>
static class DefinitionHook
{
    static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(120), PublishTimeout = TimeSpan.FromSeconds(10);

    /// <summary>H29: call this for a release, before any node is asked.</summary>
    /// <param name="told">The hook's last argument.</param>
    public static void NoteEnd(DomainXml domain, string? told)
    {
        try
        {
            RunEnd.Note(new GuestFolder(NodeOptions.GuestFiles, ""), domain, BootId.Read(), NodeUnit.IsHostStopping, told);
        }
        catch (Exception failed) when (Defects.IsExpected(failed))
        {
            // The node must still release the disks. It finds the reason by itself if it is running.
            Console.Error.WriteLine($"spm: the end of guest '{domain.Name}' was not noted: {failed.Message}");
        }
    }

    public static async Task FollowAsync(string operation, DomainXml domain, IEnumerable<(string Url, LibvirtReply? Reply)> replies)
    {
        // A domain that has only read-only disks of the guest cannot tell a migration from a start.
        var asking = replies.Where(one => one.Reply?.Next is not null).OrderBy(one => one.Reply!.Next != NextStep.Arrive);
        if (asking.FirstOrDefault() is not (var url, { Next: { } action }))
        {
            if (operation == "prepare")
            {
                new GuestFolder(NodeOptions.GuestFiles, "").RefuseRegistered(domain);
            }
            return;
        }
        await using var node = TokenClient.OfUser(url, StartTimeout);
        var reply = await node.StepAsync(action switch
        {
            NextStep.Begin => new DefinitionStep.Begin($"{domain.Uuid}", $"{domain.Root}"),
            NextStep.Arrive => new DefinitionStep.Arrive($"{domain.Uuid}", $"{domain.Root}"),
            _ => new DefinitionStep.Find($"{domain.Uuid}"),
        });
        if (operation == "restore")
        {
            // H8 does not apply: saved memory fits only the hardware that it was saved with, and G7 has checked its disks.
            PortableXml.SetRevision(domain, reply.Guest?.Revision);
        }
    }

    /// <summary>Renders the published XML anew after a refused start, whose cause may be a snapshot or a move.</summary>
    public static async Task RepublishAsync(string url, DomainXml domain)
    {
        if (PortableXml.RevisionOf(domain) is not null)
        {
            await using var node = TokenClient.OfUser(url, PublishTimeout);
            await ((Task)node.StepAsync(new DefinitionStep.Find(domain.Name))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
