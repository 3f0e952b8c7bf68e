namespace OvirtSpm.Storage.Block.Domain.Encryption;

/// <summary>Judges the encryption of a domain's block devices on one host, for its node, <c>spm doctor</c> and the set-up.</summary>
/// <param name="Devices">Each device with its dm-crypt layer, which is null if it has none.</param>
sealed record DomainEncryption(IReadOnlyList<(string Path, CryptLayer? Crypt)> Devices)
{
    const string MoveAdvice = "A domain cannot be converted: create another on a newly formatted LUN, and move the disks there";

    public IReadOnlyList<EncryptionReply> Describe() =>
        [.. Devices.Select(device => new EncryptionReply(device.Path, device.Crypt?.Format, device.Crypt?.Lun))];

    /// <param name="discards">The domain has discards on.</param>
    public IEnumerable<WarningReply> Warnings(bool discards)
    {
        if (Devices.All(device => device.Crypt is null))
        {
            return [];
        }
        return Devices.SelectMany(device => device.Crypt is { } crypt ? WarningsOf(device.Path, crypt, discards) : [Plain(device.Path)]);
    }

    static WarningReply Plain(string path) => new(WarningReply.Care,
        $"{path} is not encrypted, although other LUNs of the domain are, so any disk can have readable data on it. "
        + "Replace it with an encrypted LUN");

    static WarningReply HeaderWarning(string path, string lun, HeaderFault fault)
    {
        var restore = $"restore it with 'cryptsetup luksHeaderRestore {Shell.Word(lun)} --header-backup-file FILE'";
        if (fault == HeaderFault.Absent)
        {
            return new(WarningReply.Note, $"{lun} has no LUKS header. Unless {path} was opened with a detached header, {restore} "
                + "before you close the device or reboot a host");
        }
        var cause = fault == HeaderFault.Lost ? "has been destroyed" : "has been replaced by one with another UUID";
        return new(WarningReply.Bad, $"the LUKS header of {lun} {cause}, so {path} may never be unlocked again. Do not close the device "
            + $"or reboot a host before you {restore}. If the header has no backup, back up all disks now");
    }

    static IEnumerable<WarningReply> WarningsOf(string path, CryptLayer crypt, bool discards)
    {
        if (crypt.Fault is { } fault)
        {
            yield return HeaderWarning(path, crypt.Lun, fault);
        }
        if (crypt.IsReencrypting)
        {
            yield return new(WarningReply.Bad, $"a LUKS re-encryption of {crypt.Lun} is in progress. Only the host that runs it follows "
                + $"the change of key, so every other host that has {path} open destroys data. Stop the guests and nodes of all hosts "
                + "now, and close the device there. Then complete the re-encryption on one host");
        }
        if (crypt.BypassedMap is { } map)
        {
            yield return new(WarningReply.Care, $"LUKS has opened {path} on the single path {crypt.Lun}, so the failure of that path stops "
                + $"the guests. Name {map} in /etc/crypttab, migrate the guests, and reboot the host");
        }
        if (crypt.HasIntegrity)
        {
            yield return new(WarningReply.Care, $"{path} uses LUKS with --integrity, whose journal and checksums only one host may write. "
                + $"A second host that opens it destroys data. {MoveAdvice}");
        }
        if (crypt.SectorBytes > crypt.LunSectorBytes)
        {
            yield return new(WarningReply.Care, $"{path} has LUKS sectors of {crypt.SectorBytes} bytes on a LUN with sectors of "
                + $"{crypt.LunSectorBytes}, so a failure can tear a lease or a record. {MoveAdvice}. "
                + $"Format that with --sector-size {crypt.LunSectorBytes}");
        }
        // dm-integrity does not support discards below LUKS.
        if (crypt is { DropsDiscards: true, HasIntegrity: false })
        {
            yield return new(discards ? WarningReply.Care : WarningReply.Note, $"LUKS does not pass discards from {path} to the LUN, so "
                + "the array cannot reclaim space. Add the option 'discard' in /etc/crypttab, run "
                + $"'cryptsetup refresh --key-file KEY --allow-discards {Shell.Word(crypt.Name)}', and restart the node");
        }
        if (crypt.NeedsResize)
        {
            yield return new(WarningReply.Note, $"{path} has its old size, but {crypt.ResizeAdvice}");
        }
    }
}
