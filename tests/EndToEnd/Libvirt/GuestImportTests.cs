using OvirtSpm.Contracts;
using static OvirtSpm.EndToEnd.Libvirt.IdleGuest;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>A local guest is imported, and then saved and restored.</summary>
[Trait("suite", "libvirt")]
public sealed class GuestImportTests
{
    [Theory]
    [InlineData("block")]
    [InlineData("file", Explicit = true)]
    public async Task G7_an_imported_guest_keeps_its_data_and_resumes_only_on_the_disks_that_it_was_saved_with(string kind)
    {
        await using var pool = await LibvirtPool.StartAsync(kind);
        await ImportAsync(pool.A);
        await SaveAsync(pool.A, pool.B);
    }

    static async Task ImportAsync(LibvirtHost a)
    {
        // This virsh kills the command just after it has started the copies.
        await a.DoAsync($"""
            cd /run/guest; truncate -s 32M base 'a,b c' third; qemu-io -f raw base -c 'write -P 1 0 1M'
            qemu-img create -f qcow2 -b base -F raw top; qemu-img create -f qcow2 -b base -F raw later
            {Install} --name vm --disk $PWD/top,bus=virtio,serial=root --disk "\"$PWD/a,b c\",bus=virtio,cache=none" \
                --disk $PWD/third,device=cdrom
            {Write(0, 1, 2)}
            mkdir bin; printf '%s\n' '#!/bin/sh' '/usr/bin/virsh dumpxml vm | grep -q "<mirror" && kill -9 $PPID' \
                'exec /usr/bin/virsh "$@"' >bin/virsh; chmod +x bin/virsh
            """);
        await a.DoAsync("PATH=/run/guest/bin:$PATH spm guest import vm || test $? = 137");
        Assert.Contains("<mirror", await a.DoAsync($"{Write(1, 0, 3)}; virsh dumpxml vm"));
        Assert.Contains("vdb is now the disk 'vm-vdb'", await a.DoAsync("spm guest import vm"));
        await a.WatchesAsync(disks: 2);
        Assert.Contains("<serial>root</serial>", await a.DoAsync($"""
            {Write(0, 2, 4)}
            virsh destroy vm; virsh attach-disk vm /run/guest/later vdc --subdriver qcow2 --config
            virt-xml vm --edit target=vdc --disk source.seclabel0.model=dac,source.seclabel0.relabel=no
            spm guest import vm; virsh dumpxml vm; test "$(virsh dumpxml vm | grep -c relabel=.no)" = 0
            qemu-io -r /run/guest/top -c 'read -P 2 1M 1M' -c 'read -P 0 2M 1M'
            {Verify("vm-vda", 1, 2, 4)}; {Verify("vm-vdb", 3)}; {Verify("vm-vdc", 1, 0)}
            """));
        Assert.Equal(["vm-vda", "vm-vdb", "vm-vdc", "vm.guest"],
            (await a.GetAsync<VolumeReply[]>("volumes")).Select(volume => volume.Alias).Order());
    }

    static async Task SaveAsync(LibvirtHost a, LibvirtHost b)
    {
        await a.DoAsync("spm guest detach vm vdc; virsh start vm");
        await a.WatchesAsync(disks: 2);
        Assert.Contains("restored", await a.DoAsync($"""
            spm snapshot create vm-vda --name live; {Write(0, 3, 5)}
            virsh managedsave vm; spm snapshot create vm-vda --name saved; virsh start vm; virsh domstate vm --reason
            {Write(0, 4, 6)}
            virsh save vm /run/guest/memory; {Verify("vm-vda@saved", 1, 2, 4, 5, 0)}
            """));

        await b.RefusedAsync("spm volume attach vm-vdb", "'spm guest discard-memory vm'");
        await b.DoAsync("spm guest discard-memory vm");
        await b.DoAsync("qemu-io -f qcow2 -c 'write 9M 4k' $(spm volume attach vm-vdb); spm volume detach vm-vdb");
        await a.RefusedAsync("virsh restore /run/guest/memory", "the disk 'vm-vdb' was", "touch /var/lib/spm/saved/");
        await a.DoAsync("touch /var/lib/spm/saved/$(virsh domuuid vm).unchanged; virsh restore /run/guest/memory");
        await a.UntilAsync("the run has its id", """grep -q '"IsMarked":true' /var/lib/spm/saved/*.json""");
        await a.DoAsync("virsh managedsave vm");
        await a.RefusedAsync("virsh restore /run/guest/memory", "was started since");

        await a.DoAsync(IdleGuest.Unnoticed("spm snapshot revert vm-vda live --yes"));
        await a.RefusedAsync("virsh start vm", "the disk 'vm-vda' was", "virsh start vm --force-boot");
        await a.DoAsync("spm guest attach vm vm-vda; virsh start vm --force-boot");
    }
}
