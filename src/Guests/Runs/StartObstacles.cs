using OvirtSpm.Guests.Saves;
using OvirtSpm.Health;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Runs;

/// <summary>Refuses a boot on this host that would cost a guest what another host has of it.</summary>
/// <remarks>G7: ask before the disks are attached, because that already makes saved memory unusable.</remarks>
sealed class StartObstacles(LiveHost host, GuestLocator locator, SavedGuests saved, GuestFolder folder)
{
    /// <summary>Only a host that still renews its host id is asked. While the hook waits, libvirt cannot even list its domains.</summary>
    static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);

    string Self => host.Membership.Identity.Name;

    /// <summary>For <c>spm guest start</c> without <c>--force</c>.</summary>
    public Task RefuseAsync(RegisteredGuest guest) => RefuseAsync(guest.Describe(), checksHosts: true);

    /// <summary>Tells the hooks of all this host's nodes that a command has checked or forced the start that it runs.</summary>
    public async Task<T> WithoutHookCheckAsync<T>(Guid guest, Func<Task<T>> start)
    {
        Directory.CreateDirectory(folder.StartNotes, PrivateFile.Mode | UnixFileMode.UserExecute);
        await using var note = new FileStream(
            NoteOf(guest), FileMode.Create, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0, FileOptions.DeleteOnClose);
        return await start();
    }

    /// <summary>For the hook of a registered guest that boots.</summary>
    /// <param name="written">The disks that the guest writes.</param>
    public async Task RefuseRegisteredAsync(DomainXml domain, IReadOnlyList<VerifiedDisk> written)
    {
        var isChecked = File.Exists(NoteOf(domain.Uuid));
        if (isChecked && !LacksTpm(domain) || await locator.FindAsync($"{domain.Uuid}") is not { } found)
        {
            return;
        }
        // H28: another manager has its own rules for where a guest runs, and keeps its own save files.
        if (!isChecked && (folder.Manager is null || found.Guest.Host != Self))
        {
            await RefuseAsync(found.Guest, checksHosts: folder.Manager is null);
        }
        // The guest may have been registered on a host that has never run it.
        var hasNoStoredTpm = found.Own?.Record is { } record && FirmwareOrigin.Of(record, FirmwareState.Tpm) is null;
        if (hasNoStoredTpm && written is not [] && LacksTpm(domain))
        {
            // The record would have the TPM of its own host.
            var answers = (await AskAllAsync(written[0])).FindAll(one => one.Host.Name != found.Guest.Host);
            await RefuseNewTpmAsync(domain, written[0], answers, $"'spm guest start {Shell.Name(domain.Name)}'");
        }
    }

    /// <summary>For the hook of any other guest. No host is asked if this one was the last to use the disks, and has the TPM.</summary>
    /// <param name="written">The disks that the guest writes.</param>
    public async Task RefuseUnregisteredAsync(DomainXml domain, IReadOnlyList<VerifiedDisk> written)
    {
        var lacksTpm = LacksTpm(domain);
        if (written is [] || !lacksTpm && await saved.RanLastAsync(domain.Uuid, written.Select(disk => disk.Top.Name)) == true)
        {
            return;
        }
        var answers = await AskAllAsync(written[0]);
        foreach (var (other, users) in answers)
        {
            if (users?.FirstOrDefault(IsSaved) is { Guest: var name })
            {
                throw Refusal.Conflict($"guest '{name}' is saved on '{other.Name}', and could not resume after a start on '{Self}'. "
                    + $"Start it there, or discard its memory with {Advice.DiscardSavedMemory(name)}.");
            }
        }
        if (lacksTpm)
        {
            await RefuseNewTpmAsync(domain, written[0], answers, $"'spm guest register {Shell.Name(domain.Name)}'");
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
        if (guest.Host == Self && guest.HasSaveFile == true)
        {
            throw Refusal.Conflict($"guest '{guest.Name}' is saved in a file, and could not resume after a boot. Resume it with "
                + $"'virsh restore FILE' on '{Self}', or discard its memory with {Advice.DiscardMemory(guest.Name)}.")
                .Because(GuestRequest.SavedMemory);
        }
        // A guest that was forced to this host and saved here can resume nowhere else.
        checksHosts &= guest.Host != Self || !folder.HasManagedSave(guest.Name);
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

    bool LacksTpm(DomainXml domain) => FirmwareFiles.Of(domain, folder.Root).Tpm is { } tpm && !Directory.Exists(tpm);

    /// <param name="command">The command that stores the TPM of the host on which it is run.</param>
    async Task RefuseNewTpmAsync(DomainXml domain, VerifiedDisk disk, List<Answer> answers, string command)
    {
        if (await FindTpmHostAsync(answers, disk) is { } owner)
        {
            throw Refusal.Conflict($"guest '{domain.Name}' would get a new TPM on '{Self}', and lose the keys that it has on '{owner}'. "
                + $"Run {command} there, so that every host gets its TPM. If it may have a new "
                + $"one, run 'mkdir -p {Shell.Word(FirmwareFiles.Of(domain, folder.Root).Tpm)}' here.");
        }
    }

    async Task<List<Answer>> AskAllAsync(VerifiedDisk disk)
    {
        var others = (await host.Node().HostsAsync()).Where(one => one.HostId != host.Id);
        return [.. await ManyHosts.AskAsync(others, async one => new Answer(one, await TryAskAsync(one, disk.Top.Name)), host.Clock)];
    }

    /// <summary>A host that does not answer is taken to have the TPM if it was the last to write the guest's disk.</summary>
    async Task<string?> FindTpmHostAsync(List<Answer> answers, VerifiedDisk disk)
    {
        if (answers.Find(one => one.Users?.Any(user => user.HasTpm == true) == true) is { } owner)
        {
            return owner.Host.Name;
        }
        foreach (var layer in disk.Chain.Where(layer => layer.Slot?.Image == disk.Top.Slot!.Image))
        {
            if (await host.Volumes.LastWriterAsync(layer) is { } writer)
            {
                return answers.Find(one => one.Host.HostId == writer && one.Users is null)?.Host.Name;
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

    /// <param name="Users">Null if the host does not answer.</param>
    sealed record Answer(HostReply Host, IReadOnlyList<DefinedGuestReply>? Users);
}
