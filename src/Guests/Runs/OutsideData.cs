using System.Collections.Concurrent;

namespace OvirtSpm.Guests.Runs;

/// <summary>H32: finds the drive with which a guest writes outside the pool, as after an external snapshot.</summary>
sealed class OutsideData(GuestFolder folder)
{
    readonly ConcurrentDictionary<Guid, (DateTime Written, string? Drive)> checks = [];

    public static string Advice(string guest, string host, string drive) =>
        $"On '{host}', merge an external snapshot with 'spm guest start {Shell.Name(guest)}' and then "
        + $"{Contracts.Advice.MergeExternalSnapshot(guest, drive)}, or move another drive into the pool with "
        + $"'spm guest import {Shell.Name(guest)}'. 'spm guest start {Shell.Name(guest, "--force")}' gives that data up";

    /// <summary>Only the guest's own host may have a definition that still names the drive.</summary>
    public static void RefuseElsewhere(RegisteredGuest guest, string self)
    {
        if (guest.Valid is { Outside: { } drive, Host: { } host } && host != self)
        {
            throw Refusal.Conflict($"the newest data of guest '{guest.Name}' is not in the pool, but in {drive} on '{host}'. "
                + $"{Advice(guest.Name, host, drive)}.");
        }
    }

    /// <summary>Parses libvirt's file only if that has changed.</summary>
    public string? OfRunning(RegisteredGuest guest)
    {
        var file = LibvirtFiles.StatusFile(folder.Root, guest.Name);
        var (written, last) = (File.GetLastWriteTimeUtc(file), checks.GetValueOrDefault(guest.Uuid));
        if (written != last.Written)
        {
            checks[guest.Uuid] = last = (written, In(file, guest));
        }
        return last.Drive;
    }

    public string? OfStopped(RegisteredGuest guest) => In(folder.DefinitionOf(guest.Name), guest);

    string? In(string file, RegisteredGuest guest)
    {
        var domain = folder.Libvirt.CanReadFiles ? LibvirtFiles.TryRead(file) : null;
        return domain?.Uuid == guest.Uuid && domain.Disks.FirstOrDefault(IsOutside) is { } disk ? disk.Layers[0].Path : null;
    }

    /// <summary>libvirt itself discards what a guest writes to a transient disk.</summary>
    static bool IsOutside(DomainDisk disk) => disk is { ReadOnly: false, Layers: [var top, ..] }
        && !DiskPaths.EndsWithUuid(top.Path) && disk.Element.Element("transient") is null;
}
