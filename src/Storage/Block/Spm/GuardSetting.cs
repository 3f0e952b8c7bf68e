namespace OvirtSpm.Storage.Block.Spm;

/// <summary>
/// Turns the guard against stock lvm2 on or off, in one commit that sets the system ID and rewrites every LV's status flags.
/// </summary>
static class GuardSetting
{
    /// <param name="foreignHosts">R23: returns the host ids that are held without an ovirt-spm host record.</param>
    public static async Task<GuardReply> SetAsync(SpmTerm term, bool on, Func<Task<IReadOnlyList<HostHolder>>> foreignHosts)
    {
        var (domain, what) = (term.Domain, $"the guard was not turned {(on ? "on" : "off")}");
        Check(domain, term.Volumes.Group, on);
        if (on && await ForeignHostAsync(foreignHosts) is { } foreignHost)
        {
            throw Hidden(foreignHost);
        }
        var id = DomainGuard.SystemIdOf(domain);
        var result = await term.Worker.SubmitAsync($"turn the guard {(on ? "on" : "off")}", draft =>
            // Preserve a system ID that an operator has set with vgchange --systemid for a host that uses lvm2.
            draft.SystemId.Length > 0 && draft.SystemId != id
                ? new EditOutcome.Refused($"the volume group has the system ID '{draft.SystemId}', which ovirt-spm did not set. If that system does not use the group, remove the ID there (vgchange --systemid \"\").")
                : draft.SetSystemId(on ? id : ""));
        return result is PoolResult.Done done
            ? DomainGuard.Describe(domain, done.Group, done.Edit is EditOutcome.Done)
            : throw PoolRefusals.Of(result, what, term.Volumes.Group);
    }

    /// <exception cref="Refusal">The guard would hide the domain from oVirt hosts.</exception>
    public static void Check(StorageDomain domain, VolumeGroup group, bool on)
    {
        if (on && DomainGuard.SharedWithOvirt(domain, group) is { } shared)
        {
            throw Hidden(shared);
        }
    }

    static Refusal Hidden(string why) =>
        Refusal.Conflict(
            $"the guard was not turned on: {why}. oVirt hosts discover domains through lvm2 and would no longer find this one. " +
            "Hide the LUN from lvm2 on each host instead: 'spm host setup'.");

    static async Task<string?> ForeignHostAsync(Func<Task<IReadOnlyList<HostHolder>>> foreignHosts) =>
        await foreignHosts() is [var first, ..]
        ? $"{first.Name} is held by a program without a host record: oVirt, or a node that is just starting" : null;
}
