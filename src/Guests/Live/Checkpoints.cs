using System.Globalization;

namespace OvirtSpm.Guests.Live;

/// <summary>A moment of a disk that a backup has: a bitmap <c>spm/NAME/TASK/TIME</c> records what was written since.</summary>
/// <param name="Task">That made it; tells it from a former one of the same name.</param>
sealed record Checkpoint(string Name, string Task, long UnixMilliseconds)
{
    public string Bitmap => $"spm/{Name}/{Task}/{UnixMilliseconds}";

    public static Checkpoint? Of(DirtyBitmap bitmap) =>
        bitmap.Name.Split('/') is ["spm", var name, var task, var time] && long.TryParse(time, CultureInfo.InvariantCulture, out var when) ? new(name, task, when) : null;
}

/// <summary>G5: the top of a disk has all of each bitmap, and each records for as long as it exists.</summary>
static class Checkpoints
{
    /// <summary>Each costs QEMU 2 MiB for a TiB of disk.</summary>
    public const int Kept = 8;

    /// <summary>Gives the next top the bitmaps of the present one, those of other programs too.</summary>
    public static IEnumerable<QmpAction> Carry(OpenImage from, OpenImage to)
    {
        foreach (var bitmap in from.Bitmaps.Where(bitmap => bitmap.IsWhole && from.SizeBytes == to.SizeBytes))
        {
            if (to.Bitmaps.All(there => there.Name != bitmap.Name))
            {
                var isKept = to.KeepsBitmaps && (bitmap.IsPersistent || Checkpoint.Of(bitmap) is not null);
                yield return new("block-dirty-bitmap-add", new { to.Node, bitmap.Name, Granularity = bitmap.GranularityBytes, Persistent = isKept });
            }
            yield return Merge(from, bitmap.Name, to.Node, bitmap.Name);
        }
    }

    /// <summary>A snapshot by libvirt gives the new top empty bitmaps of the same names. Done after it, and before other work in case it was interrupted.</summary>
    /// <param name="chain">The top first.</param>
    public static Task GatherAsync(GuestOrders orders, IReadOnlyList<OpenImage> chain) =>
        chain is [var top, var below, ..] && top.Node.StartsWith("libvirt-", StringComparison.Ordinal) && top.Bitmaps.Count > 0
            ? orders.TransactAsync(Carry(below with { Bitmaps = [.. below.Bitmaps.Where(old => top.Bitmaps.Any(bitmap => bitmap.Name == old.Name && bitmap.IsWhole))] }, top))
            : Task.CompletedTask;

    public static QmpAction Merge(OpenImage from, string name, string node, string target) =>
        new("block-dirty-bitmap-merge", new { Node = node, Target = target, Bitmaps = new[] { new { from.Node, Name = name } } });

    /// <summary>For the target of a job that is ready. From then on it records what the job copies, which is what the guest writes.</summary>
    public static async Task HandOverAsync(GuestOrders orders, OpenImage from, OpenImage to)
    {
        // Its own have recorded all of the copy.
        bool IsStale(DirtyBitmap there) => Checkpoint.Of(there) is not null || !there.IsWhole && from.Bitmaps.Any(bitmap => bitmap.Name == there.Name && bitmap.IsWhole);
        await RemoveAsync(orders, to, IsStale);
        await orders.TransactAsync(Carry(from, to with { Bitmaps = [.. to.Bitmaps.Where(there => !IsStale(there))] }));
    }

    /// <summary>By a crash of QEMU, which resizes no image that has such a one.</summary>
    public static bool IsBroken(DirtyBitmap bitmap) => !bitmap.IsWhole && Checkpoint.Of(bitmap) is not null;

    public static Task RemoveBrokenAsync(GuestOrders orders, OpenImage image) => RemoveAsync(orders, image, IsBroken);

    public static async Task RemoveAsync(GuestOrders orders, OpenImage image, Func<DirtyBitmap, bool> which)
    {
        foreach (var bitmap in image.Bitmaps.Where(which))
        {
            await orders.RunAsync("block-dirty-bitmap-remove", new { image.Node, bitmap.Name });
        }
    }
}
