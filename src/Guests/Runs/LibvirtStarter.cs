namespace OvirtSpm.Guests.Runs;

/// <summary>Defines a registered guest in this host's libvirt, and starts it.</summary>
sealed class LibvirtStarter(LiveHost host, IGuestDefinitions definitions, GuestRuns runs, GuestFolder folder)
{
    public async Task<DefinitionReply> StartAsync(string guest, bool isRestart)
    {
        var defined = (await definitions.StepAsync(new DefinitionStep.Define(guest))).Guest!;
        var began = DateTime.UtcNow;
        try
        {
            if (!folder.HasProcess(defined.Name))
            {
                var mayPassForAutostart = !isRestart && folder.HasAutostart(defined.Name);
                if (mayPassForAutostart && LibvirtFiles.TryRead(folder.DefinitionOf(defined.Name)) is { } domain)
                {
                    new BootStart(domain, folder.StartNotes).Cancel();
                }
                await host.Libvirt.StartAsync(defined.Uuid);
                defined = runs.NotesOf(defined.Uuid).AddTo(defined);
            }
        }
        catch (Refusal) when (RefusedStart.Find(defined.Uuid, began) is { } refusal)
        {
            throw Refusal.Conflict($"guest '{defined.Name}' was not started: {refusal.Error}")
                .Because(refusal.Reason == AttachRequest.HostSilent ? refusal.Reason : null);
        }
        return defined with
        {
            State = DefinitionReply.Running, Wanted = DefinitionReply.Running, Down = null, Host = host.Membership.Identity.Name,
        };
    }
}
