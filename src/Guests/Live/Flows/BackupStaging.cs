using System.Text.Json.Nodes;

namespace OvirtSpm.Guests.Live.Flows;

/// <summary>Copies a backup's data into its scratch volumes, so that QEMU can export them apart from the guest's disks.</summary>
/// <remarks>
/// Before 9.0, QEMU closes an NBD connection in the thread that serves the export. With the fix for CVE-2024-7409, it aborts if that is an
/// I/O thread. No client can promise to stay connected, so the export must be in the main thread, and cannot have the disk as its backing.
/// </remarks>
static class BackupStaging
{
    /// <remarks>The job never ends by itself. If it did while QEMU pauses the guest, the next query of the nodes would crash it.</remarks>
    /// <param name="changes">The checkpoint whose changes are copied; null for all data.</param>
    public static QmpAction Job(LiveDisk disk, string scratch, Checkpoint? changes) => new("blockdev-backup", new
    {
        JobId = scratch, Device = disk.Image.Node, Target = scratch, Sync = changes is null ? "full" : "bitmap",
        Bitmap = changes?.Bitmap, BitmapMode = changes is null ? null : "never",
        OnSourceError = "stop", OnTargetError = "stop", AutoFinalize = false, AutoDismiss = false,
    });

    /// <summary>Resumes the jobs that have outrun the extends of their scratch volumes, and ends those that are complete.</summary>
    /// <returns>Whether all jobs have succeeded.</returns>
    public static async Task<bool> AdvanceAsync(LiveGuest guest, IReadOnlyList<BlockJob> jobs)
    {
        if (jobs.FirstOrDefault(job => job.Error is not null || job.IoStatus == "failed") is { } failed)
        {
            var cause = failed.Error ?? "I/O error";
            throw Refusal.Unavailable($"backup aborted: QEMU could not copy the disk to its scratch volume: {cause}.");
        }
        foreach (var job in jobs.Where(job => job is { Status: "paused", IoStatus: "nospace" }))
        {
            guest.Watch.PollNow();
            await guest.Orders.TryAsync("job-resume", new { job.Id });
        }
        foreach (var job in jobs.Where(job => job.Status == "pending"))
        {
            await guest.Orders.RunAsync("job-finalize", new { job.Id });
        }
        return jobs.All(job => job.Status == "concluded");
    }

    /// <summary>Moves a complete scratch volume to QEMU's main thread.</summary>
    public static async Task DetachAsync(GuestOrders orders, string scratch)
    {
        await orders.RunAsync("job-dismiss", new { Id = scratch });
        await orders.RunAsync("x-blockdev-set-iothread", new JsonObject { ["node-name"] = scratch, ["iothread"] = null });
    }
}
