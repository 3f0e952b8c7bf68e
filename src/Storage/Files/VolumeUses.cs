using System.Globalization;
using System.Security.Cryptography;

namespace OvirtSpm.Storage.Files;

/// <summary>What a host does with a volume.</summary>
enum VolumeUse
{
    Write,
    Read,

    /// <summary>The SPM works on it.</summary>
    Work,

    /// <summary>It writes, and nobody else may use it.</summary>
    Exclusive,
}

/// <param name="Generation">Of the host id, when it began.</param>
/// <param name="Owner">The machine since its start: its guests have the volume open for no longer.</param>
sealed record VolumeUser(Guid Volume, int HostId, VolumeUse Use, ulong Generation, string Owner)
{
    public static VolumeUser Of(Membership host, Guid volume, VolumeUse use) => new(volume, host.Identity.HostId, use, host.Generation, OwnerOf(host.Identity.MapOwner));

    public static string OwnerOf(MapOwner machine)
    {
        Span<byte> both = stackalloc byte[32];
        _ = machine.MachineId.TryWriteBytes(both) && machine.BootId.TryWriteBytes(both[16..]);
        return Convert.ToHexStringLower(SHA256.HashData(both).AsSpan(0, 8));
    }
}

/// <summary>Which hosts use which volumes: one empty file for each, <c>spm.d/use/VOLUME.HOST.USE.GENERATION.OWNER</c>. One look at the folder tells all.</summary>
/// <remarks>
/// For names in messages, and so that of an activation and a change that begin at once at most one goes on: each makes its own entry first, then looks at
/// the others'. What keeps two programs from one file are their locks on it (F2): an entry that was left behind hurts nobody.
/// </remarks>
sealed class VolumeUses(IShare share)
{
    static readonly string[] words = ["write", "read", "work", "exclusive"];

    readonly HashSet<Guid> held = [];

    /// <summary>Takes a volume for one use by this process: the SPM's work, or an activation.</summary>
    /// <returns>False while another use has it.</returns>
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

    /// <summary>Durable on return.</summary>
    /// <returns>Who uses this volume beside it.</returns>
    public async Task<IReadOnlyList<VolumeUser>> PutAsync(VolumeUser user)
    {
        await share.WriteAsync(PathOf(user), ReadOnlyMemory<byte>.Empty);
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

    /// <returns>Null for what is no entry. A use of a later version counts as writing.</returns>
    static VolumeUser? Parse(string name) =>
        name.Split('.') is [var volume, var host, var use, var generation, var owner] && Guid.TryParseExact(volume, "D", out var uuid)
        && int.TryParse(host, NumberStyles.None, CultureInfo.InvariantCulture, out var id) && ulong.TryParse(generation, NumberStyles.None, CultureInfo.InvariantCulture, out var life)
            ? new VolumeUser(uuid, id, (VolumeUse)Math.Max(0, Array.IndexOf(words, use)), life, owner) : null;
}
