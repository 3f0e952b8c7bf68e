using OvirtSpm.BlockDomain;
using OvirtSpm.Contracts;
using OvirtSpm.FilePool;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Linux;
using OvirtSpm.SpmNode.Offline;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain adopt</c> and <c>release</c> of a domain on files.</summary>
static class ShareAdoptVerbs
{
    /// <param name="path">The domain's own directory.</param>
    public static async Task<int> AdoptAsync(string path, AdoptionOptions options, bool yes, bool asJson, CancellationToken stop)
    {
        using var share = new LinuxShare(path);
        var storage = await FileStorage.OpenAsync(share);
        if (storage.Settings is not null)
        {
            return Say(asJson, new AdoptionReply($"{storage.Uuid}", Adopted: true, Written: false),
                $"domain {storage.Uuid} is already adopted; nothing to do.");
        }
        OfflineShareAdoption.Check(storage, options);
        if (ShareMount.Of(path).WhyNotShared() is { } why)
        {
            throw Refusal.Unsupported($"{path}: domain {storage.Uuid} was not adopted: {why}: two hosts could write to the same disk. "
                + "Mount it with NFS 4 and without 'nolock'.");
        }
        if (yes)
        {
            var settings = await LunAccess.AdoptDirectoryAsync(path, options, stop);
            return Say(asJson, new AdoptionReply($"{storage.Uuid}", Adopted: true, Written: true, settings.Pool.Epoch),
                $"domain {storage.Uuid} is adopted: epoch {settings.Pool.Epoch}. 'spm domain release' returns it to oVirt.");
        }
        var (held, notes) = (await ShareLeases.HeldAsync(storage), OfflineShareAdoption.Notes(storage));
        string[] lines =
        [
            $"domain {storage.Uuid}, version {storage.Description.Version}, in {path}. 'spm domain adopt --yes' would add:",
            .. OfflineShareAdoption.Added.Select(file => $"  {file}"),
            .. notes.Select(note => $"Note: {note}"), .. held.Select(holder => $"Not possible yet: {holder.Name} is in use."),
                "Nothing was written. Use --yes to proceed.",
        ];
        return Say(
            asJson, new AdoptionReply($"{storage.Uuid}", Adopted: false, Written: false, Notes: notes, InTheWay: [.. held.Select(holder => holder.Name)], Files: OfflineShareAdoption.Added),
            string.Join('\n', lines));
    }

    /// <param name="path">The domain's own directory.</param>
    public static async Task<int> ReleaseAsync(string path, bool yes, bool wait, CancellationToken stop)
    {
        if (!yes)
        {
            using var share = new LinuxShare(path);
            var uuid = (await FileStorage.OpenAsync(share)).Uuid;
            if (await OfflineShareRelease.HasOursAsync(share))
            {
                throw Refusal.Conflict($"{path}: the host records and journal of domain {uuid} would be deleted; its volumes would be "
                    + "kept. Use --yes to proceed.");
            }
        }
        Console.Out.WriteLine(await LunAccess.ReleaseDirectoryAsync(path, wait, stop)
            ? $"{path} belongs to oVirt again. 'spm domain adopt' prepares it for spm once more."
            : $"{path} contains no spm data; nothing to do.");
        return 0;
    }

    static int Say(bool asJson, AdoptionReply reply, string sentence)
    {
        VolumeVerbs.Say(asJson, reply, sentence);
        return 0;
    }
}
