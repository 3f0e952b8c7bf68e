using System.Diagnostics;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>Two nodes that serve a domain in a directory on a server of NFS.</summary>
[Collection(nameof(SharedShare))]
[Trait("suite", "lab-nfs")]
public class FileNodeTests(SharedShare shared, ITestOutputHelper output)
{
    /// The guest's image is open on the host whose node is killed first; that node comes back, and leads when the other host is cut off.
    [Fact(Explicit = true)]
    public Task Volumes_and_a_guest_outlive_a_killed_SPM_and_one_that_is_cut_off() => shared.UseAsync(async share =>
    {
        await using var pool = await LabPool.CreateAsync(share);
        var (killed, other, _) = await pool.PartsAsync();
        var volume = await pool.CreateVolumeAsync(killed);
        var disk = (await killed.ActivateAsync(volume))["filename"]!;
        var guest = await LabWriter.StartAsync(killed.Host, disk);

        var dead = Stopwatch.StartNew();
        await killed.SignalAsync("KILL");
        await pool.IsAsync(other, "leading");
        output.WriteLine($"figure: another node leads {dead.Elapsed.TotalSeconds:0} s after the SPM on files was killed");
        await pool.CreateVolumeAsync(other);
        await guest.WritesOnAsync();
        var back = await pool.RestartAsync(killed);
        await pool.IsAsync(back, "following");
        // The guest has it open: the SPM does not take it away.
        Assert.Equal(409, (await pool.DeleteAsync(other, volume)).Code);

        var cut = Stopwatch.StartNew();
        await other.Host.CutNetworkAsync();
        await pool.IsAsync(back, "leading");
        output.WriteLine($"figure: another node leads {cut.Elapsed.TotalSeconds:0} s after the SPM's host was cut off from server and hosts; the server keeps locks for {LabShare.LeaseTime.TotalSeconds:0} s");
        await pool.CreateVolumeAsync(back);
        await other.Host.CutNetworkAsync(cut: false);
        // The server has forgotten what this node had open: it takes its place anew, or ends and is started again by its unit.
        await LabWait.UntilAsync(LabWait.Patience, () => $"the former SPM follows, or has ended: {other.Log}", async () => other.HasEnded || await other.StatusAsync() is { Role: "following" });
        output.WriteLine($"figure: it is back: the former SPM {(other.HasEnded ? "has ended" : "follows")}");
        other = other.HasEnded ? await pool.RestartAsync(other) : other;
        await pool.IsAsync(other, "following");
        await pool.CreateVolumeAsync(other);
        await pool.VerifyFilesAsync(back);
        output.WriteLine($"figure: {await guest.VerifyAsync()} writes of a guest, none failed");
    });
}
