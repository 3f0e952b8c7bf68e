using OvirtSpm.Files.Tests;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Libvirt;
using OvirtSpm.EndToEnd.Machines;
using OvirtSpm.Lab.Boot;
using static OvirtSpm.Tests.Shared.OvfSample;

namespace OvirtSpm.EndToEnd.Ovirt;

/// <summary>From a detached file domain to guests under a real libvirt, and back.</summary>
[Trait("suite", "libvirt")]
public sealed class OvirtImportTests : IAsyncLifetime
{
    const string Import = "spm ovirt import --all --yes --cpu qemu64";

    /// <summary>Its OVF lacks the newest layer, and its headers have backing names of the old form.</summary>
    static readonly OvfSample web = new OvfSample(1, "web") { Snapshots = Snapshot(1, "before upgrade") }
        .WithDisk(1, "os", layers: 2, item: Pci(9)).WithNic(1, "", Pci(7));

    static readonly OvfSample db = new OvfSample(2, "db")
    {
        Settings = "<BiosType>1</BiosType><AutoStartup>true</AutoStartup><Priority>100</Priority>",
    }
        .WithDisk(2, "os", item: Pci(0, bus: 5)).WithDisk(3, "data", bus: "VirtIO_SCSI").WithNic(1, "", Pci(0, bus: 3))
        .With(15, "disk", "cdrom");

    readonly string folder = Directory.CreateDirectory($"/var/tmp/spm-ovirt-{Guid.NewGuid():N}").FullName;
    SimulatedMachine? machine;
    LibvirtHost host = null!;

    string Images => $"{folder}/{Domain}/images";

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(CliTool.Exists("libvirtd") && CliTool.Exists("virsh"), "libvirt is not installed");
        using var share = await OvirtShare.CreateAsync("NFS");
        Array.ForEach([1, 2, 3, 4], disk => share.AddChain(disk, disk == 1 ? 3 : 1));
        var win = new OvfSample(3, "win").WithDisk(4, "c").With(0, "tpm", "tpm");
        share.AddStore(9, Store(web, db, win, new OvfSample(4, "HostedEngine")));
        await CliTool.RunAsync("sh", "-ec", $"""
            qemu-img create -f qcow2 -F raw -b ../{Image(1)}/{Volume(1, 1)} {share.FileOf(1, 2)}
            qemu-img create -f qcow2 -F qcow2 -b ../{Image(1)}/{Volume(1, 2)} {share.FileOf(1, 3)}
            qemu-io -c 'write -P 0x57 0 4k' {share.FileOf(1, 3)}; qemu-io -f raw -c 'write -P 0x44 0 4k' {share.FileOf(2, 1)}
            chmod 660 {share.Path}/images/*/*; chown -R 36:36 {share.Path}; cp -a {share.Path} {folder}
            """);
        host = new(machine = await SimulatedMachine.StartAsync("hosta", folder), "127.0.0.1", folder, $"{folder}/{Domain}");
        await host.DoAsync($"spm domain adopt --domain {folder}/{Domain} --io-timeout 2 --yes");
        await host.StartAsync(1);
        await host.DoAsync("until spm status | grep '^pool version  *3'; do sleep 0.2; done");
    }

    public async ValueTask DisposeAsync()
    {
        TestContext.Current.TestOutputHelper?.WriteLine(machine?.Log ?? "");
        await (machine?.DisposeAsync() ?? default);
        Directory.Delete(folder, recursive: true);
    }

    [Fact]
    public async Task A_killed_import_is_completed_without_touching_a_disk_and_the_way_back_needs_the_old_chains()
    {
        var fingerprint = $"cd {Images}; set -- 8*/*aaaaaaaa; sync $@; stat -c '%n %b %y' $@; sha256sum $@";
        var before = await host.DoAsync(fingerprint);
        await host.DoAsync($"{Import} & until [ -e /etc/libvirt/qemu/db.xml ]; do kill -0 $!; sleep 0.01; done; kill -9 $!");

        var repeated = await host.TypeAsync(Import);

        Assert.Matches("(?s)HostedEngine .*: skipped.*db .*: present.*web .*: imported.*win .*: refused.*--new-tpm", repeated.Output);
        Assert.Equal([1, null], (await host.GetAsync<Contracts.DefinitionReply[]>("definitions")).Select(guest => guest.Order));
        Assert.Equal(1, repeated.ExitCode);
        Assert.Equal(before, await host.DoAsync(fingerprint));
        Assert.Matches("before upgrade .*2020-01-01", await host.DoAsync("spm snapshot list web-os"));
        await host.DoAsync($"""
            for name in db web; do virsh define --validate /var/lib/spm/guests/$name.xml; done
            spm ovirt import db web --start --yes
            spm snapshot create db-os --name monday
            spm snapshot delete web-os {Volume(1, 2)}
            for name in db web; do virsh destroy $name; spm guest unregister $name; done
            """);
        await host.KillAsync("node", "TERM");
        var (release, advice) = ($"spm domain release --domain {folder}/{Domain} --yes", $"spm snapshot delete {Image(2)} {Volume(2, 1)}");
        await host.RefusedAsync(release, "VM 'db'", "monday", advice);
        await host.DoAsync($"{advice} --domain {folder}/{Domain}; {release}");
        Assert.Equal("36:36 660", await host.DoAsync($"stat -c '%u:%g %a' {Images}/*/* | sort -u"));
    }

    [Fact(Explicit = true)]
    public async Task Linux_finds_its_identity_and_the_top_layer_on_both_chipsets()
    {
        Assert.SkipWhen(LabKernel.Directory is null, "no kernel for a guest; SPM_LAB names where it is");
        LabKernel.WriteGuest($"{folder}/initramfs", "identity.sh", "virtio_blk", "virtio_net");
        File.Copy(LabKernel.Image, $"{folder}/kernel");
        await host.DoAsync("spm ovirt import web db --yes --cpu qemu64");

        foreach (var (vm, nic, disk, marker) in new[] { (web, "00:07", "00:09", 'W'), (db, "03:00", "05:00", 'D') })
        {
            await host.DoAsync($"""
                virt-xml {vm.Name} --edit --boot 'kernel={folder}/kernel,initrd={folder}/initramfs,kernel_args="console=ttyS0 quiet"'
                virt-xml {vm.Name} --add-device --serial file,path=/run/guest/serial
                virsh start {vm.Name}
                """);
            await host.UntilAsync("the guest powers off", $"virsh domstate {vm.Name} | grep 'shut off'");
            // virtio-blk passes on the first 20 characters of a serial, as it did under oVirt.
            var serial = $"{Image(vm.Number)}"[..20];
            Assert.Contains($"guest: {vm.Id} 56:6f:00:00:0{vm.Number}:01 0000:{nic}.0 {serial} 0000:{disk}.0 {marker}", host.Serial);
        }
    }
}
