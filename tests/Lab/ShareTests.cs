using System.Diagnostics;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>A directory on a server of NFS 4, and two hosts that have it mounted: what the rules of a domain on files rely on.</summary>
[Collection(nameof(SharedShare))]
[Trait("suite", "lab-nfs")]
public class ShareTests(SharedShare shared, ITestOutputHelper output)
{
    /// F2. Nothing resets the host that is gone: what it still has to write comes when the other one has written.
    [Fact]
    public Task A_host_that_is_cut_off_loses_its_image_after_the_lease_time_and_its_late_writes_are_refused() => shared.UseAsync(async share =>
    {
        var (first, second, image) = (share.Clients[0], share.Clients[1], $"{LabClient.Mounted}/locked.qcow2");
        await second.DoAsync($"qemu-img create -q -f qcow2 {image} 64M");
        var writer = await LabWriter.StartAsync(first, image);
        var write = $"qemu-io --image-opts {LabWriter.Options(image)} -c 'write -q -P 251 0 4M'";
        Assert.Contains("Failed to get", (await second.RunAsync(write)).Errors);

        var cut = Stopwatch.StartNew();
        await first.CutAsync();
        await second.DoAsync($"until {write} 2>/dev/null; do sleep 0.5; done");
        output.WriteLine($"figure: the server keeps locks for {LabShare.LeaseTime.TotalSeconds:0} s; another host writes {cut.Elapsed.TotalSeconds:0.0} s after the first one was cut off");
        Assert.True(cut.Elapsed > LabShare.LeaseTime / 2, $"{cut.Elapsed}");

        await first.JoinAsync();
        await writer.IsRefusedAsync();
        await writer.StopAsync();
        Assert.Equal("", await second.DoAsync($"qemu-io --image-opts {LabWriter.Options(image)} -c 'read -q -P 251 0 4M' && qemu-img check -q {image}"));
    });

    [Fact(Explicit = true)]
    public Task A_guest_goes_on_when_the_server_was_restarted_and_no_byte_is_lost() => shared.UseAsync(async share =>
    {
        var image = $"{LabClient.Mounted}/served.qcow2";
        await share.Clients[0].DoAsync($"qemu-img create -q -f qcow2 {image} 64M");
        var writer = await LabWriter.StartAsync(share.Clients[0], image);
        await share.StopServerAsync();
        // The host reconnects late, as a busy one does: the grace period, not the lease time, limits the reclaim of its locks.
        await share.Clients[0].CutAsync();
        await share.StartServerAsync();
        await Task.Delay(LabShare.LeaseTime * 1.2);
        await share.Clients[0].JoinAsync();
        var started = Stopwatch.StartNew();
        await writer.WritesOnAsync();
        var waited = started.Elapsed;
        // It has got its locks back.
        Assert.Contains("Failed to get", (await share.Clients[1].RunAsync($"qemu-io --image-opts {LabWriter.Options(image)} -c 'write 0 4k'")).Errors);
        output.WriteLine($"figure: {await writer.VerifyAsync()} writes, none failed; they went on {waited.TotalSeconds:0.0} s after the host was back");
    });
}
