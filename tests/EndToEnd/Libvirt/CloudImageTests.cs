using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Images;

namespace OvirtSpm.EndToEnd.Libvirt;

[Trait("suite", "libvirt")]
public sealed partial class CloudImageTests
{
    [Fact(Explicit = true)]
    public async Task Three_commands_lead_from_an_address_to_a_running_guest_which_is_backed_up_stopped_and_running()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var (host, folder) = (pool.A, pool.Folder);
        await File.WriteAllBytesAsync($"{folder}/boot", VerifyingGuest.BootDisk(0, 1));
        await host.DoAsync($"""
            cd {folder}; qemu-img convert -O qcow2 boot cloud.qcow2; xz cloud.qcow2; sha256sum *.xz >SHA256SUMS; truncate -s 80M scratch
            """);
        // On the host's own loopback: a socket belongs to the network namespace of the thread that creates it.
        using var server = await Task.Factory.StartNew(() =>
        {
            using var network = File.OpenHandle($"/proc/{host.Machine.Init}/ns/net");
            using var own = File.OpenHandle("/proc/self/ns/net");
            Assert.Equal(0, setns(network, 0));
            var listener = ImageServer.Listen();
            Assert.Equal(0, setns(own, 0));
            return new ImageServer(folder, listener);
        }, TaskCreationOptions.LongRunning);

        await host.DoAsync($"""
            spm template add {server.Url}/moved/cloud.qcow2.xz --format qcow2 --checksum {server.Url}/moved/SHA256SUMS --alias cloud
            spm volume create db --parent cloud --size 1G
            virt-install --name vm --memory 32 --osinfo generic --virt-type qemu --machine pc --import --noautoconsole --nonetworks \
                --graphics none --controller usb,model=none --serial file,path=/run/guest/serial \
                --disk $(spm volume info db --print virt-install),bus=virtio,boot.order=1 --disk {folder}/scratch,bus=virtio,boot.order=2
            """);
        await pool.WritesOnAsync(host);
        Assert.Contains("cloud.qcow2.xz", server.Resumed);

        var backup = $"spm volume backup --all --auto --to {folder}/backups";
        await host.DoAsync("virsh destroy vm");
        await pool.ActiveOnlyOnAsync(null);
        Assert.Matches("(?s)db: full.*db: full.*db: incremental", await host.DoAsync($"{backup}; virsh start vm; {backup}; {backup}"));
    }

    [LibraryImport("libc")]
    private static partial int setns(SafeFileHandle space, int type);
}
