using System.Globalization;
using System.Security.Cryptography;

namespace OvirtSpm.Storage.Files;

/// <summary>How a host uses a volume.</summary>
enum VolumeUse
{
    Write,
    Read,

    /// <summary>The SPM is operating on the volume.</summary>
    Work,

    /// <summary>The host writes to the volume, and no other host may activate it meanwhile, even read-only.</summary>
    Exclusive,
}

/// <param name="Generation">The generation of the host id when the entry was written.</param>
/// <param name="Owner">A hash of the machine id and boot id. No guest outlives that boot.</param>
sealed record VolumeUser(Guid Volume, int HostId, VolumeUse Use, ulong Generation, string Owner)
{
    public bool Writes => Use is VolumeUse.Write or VolumeUse.Exclusive;

    public static VolumeUser Of(Membership host, Guid volume, VolumeUse use) => new(volume, host.Identity.HostId, use, host.Generation, OwnerOf(host.Identity.MapOwner));

    public static string OwnerOf(MapOwner machine)
    {
        Span<byte> both = stackalloc byte[32];
        _ = machine.MachineId.TryWriteBytes(both) && machine.BootId.TryWriteBytes(both[16..]);
        return Convert.ToHexStringLower(SHA256.HashData(both).AsSpan(0, 8));
    }
}

/// <summary>
/// Records which hosts use which volumes, as empty files named <c>spm.d/use/VOLUME.HOST.USE.GENERATION.OWNER</c>, so one directory listing
/// returns all entries.
/// </summary>
/// <remarks>
/// The entries name hosts in messages, and keep an activation and a concurrent change from both proceeding: each writes its own entry and
/// then reads the others. Data is protected by file locks (F2), so a dead host's entries block nothing.
/// </remarks>
sealed class VolumeUses(IShare share)
{
    static readonly string[] words = ["write", "read", "work", "exclusive"];

    readonly HashSet<Guid> held = [];

    /// <summary>Reserves a volume within this process, for either an SPM operation or an activation.</summary>
    /// <returns>False if it is already reserved.</returns>
    public bool TryHold(Guid volume)
    {
        lock (held)
        {
            return held.Add(volume);
        }
    }

    public void Release(Guid volume)
    {
        lock (held)
        {
            held.Remove(volume);
        }
    }

    public async Task<IReadOnlyList<VolumeUser>> AllAsync() => [.. (await share.ListAsync(DomainFiles.Uses) ?? []).Select(entry => Parse(entry.Name)).OfType<VolumeUser>()];

    /// <summary>Writes an entry durably, replacing this host's earlier entries for the volume.</summary>
    /// <returns>The other hosts' entries for the volume.</returns>
    public async Task<IReadOnlyList<VolumeUser>> PutAsync(VolumeUser user)
    {
        await (user.Use == VolumeUse.Work
            ? new SpaceReserve(share).WriteAsync(PathOf(user), ReadOnlyMemory<byte>.Empty, isEssential: true)
            : share.WriteAsync(PathOf(user), ReadOnlyMemory<byte>.Empty));
        var users = (await AllAsync()).Where(other => other.Volume == user.Volume && other != user).ToList();
        foreach (var former in users.Where(other => other.HostId == user.HostId))
        {
            await RemoveAsync(former);
        }
        return [.. users.Where(other => other.HostId != user.HostId)];
    }

    public Task RemoveAsync(VolumeUser user) => share.RemoveAsync(PathOf(user));

    static string PathOf(VolumeUser user) =>
        string.Create(CultureInfo.InvariantCulture, $"{DomainFiles.Uses}/{user.Volume}.{user.HostId}.{words[(int)user.Use]}.{user.Generation}.{user.Owner}");

    /// <returns>Null if the name is not an entry. An unknown use, as from a later version, counts as writing.</returns>
    static VolumeUser? Parse(string name) =>
        name.Split('.') is [var volume, var host, var use, var generation, var owner] && Guid.TryParseExact(volume, "D", out var uuid)
        && int.TryParse(host, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
        && ulong.TryParse(generation, NumberStyles.None, CultureInfo.InvariantCulture, out var hostGeneration)
            ? new VolumeUser(uuid, id, (VolumeUse)Math.Max(0, Array.IndexOf(words, use)), hostGeneration, owner) : null;
}
