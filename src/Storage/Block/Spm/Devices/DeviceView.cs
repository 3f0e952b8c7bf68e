namespace OvirtSpm.Storage.Block.Spm.Devices;

/// <summary>The LUNs that one host can see, and their sizes there.</summary>
/// <param name="Host">The host's name and id, for messages.</param>
sealed record DeviceView(string Host, DeviceViewReply Reply)
{
    public long SizeOf(LvmUuid pv) => Device(pv)?.Bytes ?? 0;

    /// <exception cref="Refusal">The host does not see the LUN, cannot read it, or sees fewer bytes of it.</exception>
    public void Require(LvmUuid pv, string path, long bytes, string what)
    {
        if (Device(pv) is { IsFailing: true })
        {
            throw Refusal.Conflict($"{what}: {Host} cannot read {path}. Repair its paths there first.");
        }
        if (SizeOf(pv) is var seen && seen < bytes)
        {
            throw Refusal.Conflict(seen > 0
                ? $"{what}: {Host} sees {path} with {SizeText.Format(seen)} instead of {SizeText.Format(bytes)}. "
                    + $"{DomainDevices.RescanAdvice}."
                : $"{what}: {Host} does not see {path}{(Device(pv)?.Problem is [_, ..] why ? $" ({why})" : "")}. "
                    + "Map the LUN to that host and rescan. If it has no WWID and another path there, add that to the node's 'devices'.");
        }
    }

    SeenDevice? Device(LvmUuid pv) => Reply.Devices.FirstOrDefault(device => device.PvUuid == $"{pv}");
}
