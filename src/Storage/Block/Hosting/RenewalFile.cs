using System.Globalization;
using OvirtSpm.Leases.OnDisk;
using OvirtSpm.LvmMetadata;

namespace OvirtSpm.Storage.Block.Hosting;

/// <summary>R50: remembers this host's last renewal for the next node process, which must not resume guests on an older copy.</summary>
/// <remarks>The file is not flushed, because it matters only as long as the guests of this boot run.</remarks>
/// <param name="directory">The directory of the volume sockets.</param>
sealed class RenewalFile(string directory, PoolDomain domain, int hostId, Guid boot)
{
    readonly string path = Path.Combine(directory, "renewal");
    readonly string owner = string.Create(CultureInfo.InvariantCulture, $"{domain.Uuid} {PlaceOfIds(domain.Group)} {hostId} {boot} ");

    /// <summary>Whether a LUN is older than a renewal that was acknowledged.</summary>
    /// <returns>Null if its sector of this host id is not valid.</returns>
    public static async Task<bool?> LacksAsync(PoolDomain lun, int hostId, ulong generation, ulong timestamp)
    {
        var sector = new byte[lun.Ids.SectorSize];
        await lun.Ids.ReadAsync(lun.Geometry.HostIdOffset(hostId), sector);
        if (LeaderRecord.TryParse(LeaderKind.HostId, sector, out var stored) != RecordError.None)
        {
            return null;
        }
        // A release comes after all renewals of its generation, and has the timestamp 0.
        var storedTime = stored!.Timestamp == 0 ? ulong.MaxValue : stored.Timestamp;
        return (stored.OwnerGeneration, storedTime).CompareTo((generation, timestamp)) < 0;
    }

    public void Remove() => File.Delete(path);

    public void Write(LeaderRecord renewal)
    {
        if (domain.Halt.IsRaised)
        {
            return;
        }
        try
        {
            // Every record has the same length, so overwriting one needs no free space.
            using var file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
            var line = string.Create(CultureInfo.InvariantCulture, $"{owner}{renewal.OwnerGeneration:D20} {renewal.Timestamp:D20}\n");
            RandomAccess.Write(file, System.Text.Encoding.ASCII.GetBytes(line), 0);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // An older record, or none, only recognizes fewer copies.
        }
    }

    /// <exception cref="Refusal">This host has active volumes on a LUN that lacks the last renewal of the previous process.</exception>
    public async Task RefuseOlderCopyAsync()
    {
        if (Read() is not var (generation, timestamp) || await LacksAsync(domain, hostId, generation, timestamp) != true)
        {
            return;
        }
        var own = await StoredActivations.ReadAsync(domain, hostId);
        if (own.Parts.Any(part => part.Sector is { IsIdle: false }))
        {
            throw Refusal.Conflict($"{domain.Path} is an older copy of the LUN that this host has used since it booted, so its guests "
                + "would lose their last writes. Connect the right LUN. To continue on this copy, stop the guests of this host, run "
                + $"'rm {Shell.Word(path)}', and start the node again.");
        }
    }

    /// <summary>R23: if another program has moved the host ids, the last renewals went to their former place, and prove nothing.</summary>
    static string PlaceOfIds(VolumeGroup group)
    {
        var first = VolumeExtension.Segments(group, group.Find(SpecialVolumes.Ids.Name)!)[0];
        return string.Create(CultureInfo.InvariantCulture, $"{first.PvUuid}+{first.PvOffsetBytes:D20}");
    }

    (ulong Generation, ulong Timestamp)? Read()
    {
        try
        {
            var line = File.ReadLines(path).FirstOrDefault() ?? "";
            if (line.StartsWith(owner, StringComparison.Ordinal) && line[owner.Length..].Split(' ') is [var first, var second]
                && ulong.TryParse(first, CultureInfo.InvariantCulture, out var generation)
                && ulong.TryParse(second, CultureInfo.InvariantCulture, out var timestamp))
            {
                return (generation, timestamp);
            }
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException)
        {
            // No node has run since the host booted.
        }
        return null;
    }
}
