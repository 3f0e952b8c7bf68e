using System.Globalization;

namespace OvirtSpm.Guests.Live;

/// <summary>
/// The point in time at which a disk was backed up. The dirty bitmap <c>spm/NAME/TASK/TIME</c> tracks the writes since then.
/// </summary>
/// <param name="Task">The id of the backup task, which distinguishes this checkpoint from earlier ones of the same name.</param>
sealed record Checkpoint(string Name, string Task, long UnixMilliseconds)
{
    public string Bitmap => $"spm/{Name}/{Task}/{UnixMilliseconds}";

    public static Checkpoint? Of(DirtyBitmap bitmap) =>
        bitmap.Name.Split('/') is ["spm", var name, var task, var time] && long.TryParse(time, CultureInfo.InvariantCulture, out var when) ? new(name, task, when) : null;
}

/// <summary>
/// G5: ensures that a disk's top volume has the complete bitmap of every checkpoint. A bitmap records for as long as it exists.
/// </summary>
static class Checkpoints
{
    /// <summary>The number of checkpoints kept per disk. Each costs QEMU 2 MiB of memory per TiB of disk.</summary>
    public const int Kept = 8;

    /// <summary>
    /// Returns the actions that copy the current top's intact bitmaps, including those of other programs, to the next top.
    /// </summary>
    public static IEnumerable<QmpAction> Carry(OpenImage from, OpenImage to)
    {
        foreach (var bitmap in from.Bitmaps.Where(bitmap => bitmap.IsComplete && from.SizeBytes == to.SizeBytes))
        {
            if (to.Bitmaps.All(there => there.Name != bitmap.Name))
            {
                var isKept = to.KeepsBitmaps && (bitmap.IsPersistent || Checkpoint.Of(bitmap) is not null);
                yield return new("block-dirty-bitmap-add", new { to.Node, bitmap.Name, Granularity = bitmap.GranularityBytes, Persistent = isKept });
            }
            yield return Merge(from, bitmap.Name, to.Node, bitmap.Name);
        }
    }

    /// <summary>
    /// Merges the parent's bitmaps into the empty ones that a libvirt snapshot creates in the new top. Runs after each snapshot, and at the
    /// start of later tasks in case that was interrupted.
    /// </summary>
    /// <param name="chain">The images that QEMU has open, from the top down.</param>
    public static Task GatherAsync(GuestOrders orders, IReadOnlyList<OpenImage> chain) =>
        chain is [var top, var below, ..] && top.Node.StartsWith("libvirt-", StringComparison.Ordinal) && top.Bitmaps.Count > 0
            ? orders.TransactAsync(
                Carry(below with { Bitmaps = [.. below.Bitmaps.Where(
                    old => top.Bitmaps.Any(bitmap => bitmap.Name == old.Name && bitmap.IsComplete))] }, top))
            : Task.CompletedTask;

    public static QmpAction Merge(OpenImage from, string name, string node, string target) =>
        new("block-dirty-bitmap-merge", new { Node = node, Target = target, Bitmaps = new[] { new { from.Node, Name = name } } });

    /// <summary>
    /// Copies the bitmaps to the target of a job in the "ready" state. From then on, the job copies only the guest's new writes, which
    /// those bitmaps record.
    /// </summary>
    public static async Task HandOverAsync(GuestOrders orders, OpenImage from, OpenImage to)
    {
        // The target's own checkpoints have marked all copied data as dirty, so they are replaced.
        bool IsStale(DirtyBitmap there) => Checkpoint.Of(there) is not null
            || !there.IsComplete && from.Bitmaps.Any(bitmap => bitmap.Name == there.Name && bitmap.IsComplete);
        await RemoveAsync(orders, to, IsStale);
        await orders.TransactAsync(Carry(from, to with { Bitmaps = [.. to.Bitmaps.Where(there => !IsStale(there))] }));
    }

    /// <summary>Removes the checkpoints that have missed writes, as after a crash of QEMU.</summary>
    public static Task RemoveBrokenAsync(GuestOrders orders, OpenImage image) =>
        RemoveAsync(orders, image, bitmap => !bitmap.IsComplete && Checkpoint.Of(bitmap) is not null);

    public static async Task RemoveAsync(GuestOrders orders, OpenImage image, Func<DirtyBitmap, bool> which)
    {
        foreach (var bitmap in image.Bitmaps.Where(which))
        {
            await orders.RunAsync("block-dirty-bitmap-remove", new { image.Node, bitmap.Name });
        }
    }
}
