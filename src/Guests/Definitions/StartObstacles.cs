using OvirtSpm.Guests.Libvirt;
using OvirtSpm.Guests.Live;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Definitions;

/// <summary>Refuses a boot on this host that would cost a guest what another host has of it.</summary>
/// <remarks>G7: ask before the disks are attached, because that already makes saved memory unusable.</remarks>
sealed class StartObstacles(LiveHost host, GuestLocator locator, SavedGuests saved, GuestFolder folder)
{
    /// <summary>Only a host that still renews its host id is asked. While the hook waits, libvirt cannot even list its domains.</summary>
    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);

    string Self => host.Membership.Identity.Name;

    /// <summary>For <c>spm guest start</c> without <c>--force</c>.</summary>
    public Task RefuseAsync(RegisteredGuest guest)
    {
        if (guest.Valid.Host == Self && guest.Valid.Memory == SavedMemory.OwnFile)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' was not started, because it is saved in a file. Resume it with "
                + $"'virsh restore FILE' on '{Self}', or discard its memory with {Advice.DiscardMemory(guest.Name)}.")
                .Because(GuestRequest.SavedMemory);
        }
        // A guest that was forced to this host and saved here can resume nowhere else.
        return RefuseAsync(guest.Describe(), checksHosts: guest.Valid.Host != Self || !guest.Valid.IsSaved());
    }

    /// <summary>Tells the hooks of all this host's nodes that a command has checked or forced the start that it runs.</summary>
    public async Task<T> WithoutHookCheckAsync<T>(Guid guest, Func<Task<T>> start)
    {
        Directory.CreateDirectory(folder.StartNotes, PrivateFile.Mode | UnixFileMode.UserExecute);
        await using var note = new FileStream(
            NoteOf(guest), FileMode.Create, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0, FileOptions.DeleteOnClose);
        return await start();
    }

    /// <summary>For the hook of a registered guest.</summary>
    public async Task RefuseRegisteredAsync(Guid guest)
    {
        if (!File.Exists(NoteOf(guest)) && await locator.FindAsync($"{guest}") is { Guest: var found } && found.Host != Self)
        {
            // H28: another manager has its own rules for where a guest runs.
            await RefuseAsync(found, checksHosts: folder.Manager is null);
        }
    }

    /// <summary>For the hook of any other guest. No host is asked if this one was the last to use the disks, and has the TPM.</summary>
    /// <param name="written">The disks that the guest writes.</param>
    public async Task RefuseUnregisteredAsync(DomainXml domain, IReadOnlyList<VerifiedDisk> written)
    {
        var tpm = FirmwareFiles.Of(domain, folder.Root).Tpm;
        var lacksTpm = tpm is not null && !Directory.Exists(tpm);
        if (written is [] || !lacksTpm && await saved.RanLastAsync(domain.Uuid, written.Select(disk => disk.Top.Name)) == true)
        {
            return;
        }
        var others = (await host.Node().HostsAsync()).Where(one => one.HostId != host.Id).ToList();
        var answers = others.Zip(await Task.WhenAll(others.Select(one => TryAskAsync(one, written[0].Top.Name)))).ToList();
        foreach (var (other, users) in answers)
        {
            if (users?.FirstOrDefault(IsSaved) is { Guest: var name })
            {
                throw Refusal.Conflict($"guest '{name}' is saved on '{other.Name}', and could not resume after a start on '{Self}'. "
                    + $"Start it there, or discard its memory with {Advice.DiscardMemory(name, other.Name)}.");
            }
        }
        if (lacksTpm && await FindTpmHostAsync(answers, written[0]) is { } owner)
        {
            throw Refusal.Conflict($"guest '{domain.Name}' would get a new TPM on '{Self}', and lose the keys that it has on '{owner}'. "
                + $"Run 'spm guest register {Shell.Name(domain.Name)}' there, so that every host gets its TPM. If it may have a new "
                + $"one, run 'mkdir -p {Shell.Word(tpm!)}' here.");
        }
    }

    /// <summary>The record follows libvirt by some seconds, so it decides only if the guest's host does not answer.</summary>
    public async Task<bool> IsSavedElsewhereAsync(DefinitionReply guest)
    {
        if (guest.Host is null || guest.Host == Self || guest.State == DefinitionReply.Running)
        {
            return false;
        }
        var last = (await host.Node().HostsAsync()).FirstOrDefault(one => one.Name == guest.Host && one.MayAnswer());
        var users = last is not null && guest.Disks is [var disk, ..] ? await TryAskAsync(last, disk) : null;
        return users?.Any(IsSaved) ?? guest.State == DefinitionReply.Saved;
    }

    static bool IsSaved(DefinedGuestReply guest) => guest.State == GuestUserReply.Saved;

    async Task RefuseAsync(DefinitionReply guest, bool checksHosts)
    {
        var (word, isSaved) = (Shell.Guest(guest.Name, guest.Uuid), await IsSavedElsewhereAsync(guest));
        if (checksHosts && guest.Hosts is { } allowed && !allowed.Contains(Self))
        {
            var loss = isSaved ? $", and discard the memory that it has saved on '{guest.Host}'" : "";
            throw Refusal.Conflict($"{Advice.AllowHost(guest.Name, allowed, Self)}. To start it there once{loss}, add --force to "
                + $"'spm guest start {word}'.");
        }
        if (isSaved)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is saved on '{guest.Host}', and could not resume after a start on '{Self}'. "
                + $"Resume it with 'spm guest start {word} --on {Shell.Word(guest.Host!)}', or discard its memory with "
                + $"{Advice.DiscardMemory(guest.Name)}.").Because(GuestRequest.SavedMemory);
        }
    }

    /// <summary>A host that does not answer is taken to have the TPM if it was the last to write the guest's disk.</summary>
    async Task<string?> FindTpmHostAsync(List<(HostReply Host, IReadOnlyList<DefinedGuestReply>? Users)> answers, VerifiedDisk disk)
    {
        if (answers.Find(one => one.Users?.Any(user => user.HasTpm == true) == true).Host is { } owner)
        {
            return owner.Name;
        }
        foreach (var layer in disk.Chain.Where(layer => layer.Slot?.Image == disk.Top.Slot!.Image))
        {
            if (await host.Volumes.LastWriterAsync(layer) is { } writer)
            {
                return answers.Find(one => one.Host.HostId == writer && one.Users is null).Host?.Name;
            }
        }
        return null;
    }

    /// <returns>The guests that name the disk on that host; null if it does not answer.</returns>
    async Task<IReadOnlyList<DefinedGuestReply>?> TryAskAsync(HostReply other, string disk)
    {
        if (!other.MayAnswer())
        {
            return null;
        }
        try
        {
            return await host.PeerAt(other.Url!).DefinitionsAsync(disk).WaitAsync(AnswerLimit, host.Clock);
        }
        catch (Exception silent) when (silent is Refusal or TimeoutException)
        {
            return null;
        }
    }

    string NoteOf(Guid guest) => $"{folder.StartNotes}/{guest}.checked";
}
