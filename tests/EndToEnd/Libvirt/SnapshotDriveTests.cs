namespace OvirtSpm.EndToEnd.Libvirt;

[Trait("suite", "libvirt")]
public sealed class SnapshotDriveTests
{
    [Fact(Explicit = true)]
    public async Task A_guest_gives_its_own_snapshot_back_and_does_not_start_on_a_merged_one()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk snapshot db monday
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm db; spm guest attach vm db@monday --cdrom; spm volume rename db@monday db@keep; virsh start vm
            """);
        await pool.A.WatchesAsync(disks: 1);

        await pool.A.DoAsync("""
            spm disk snapshot db tuesday; spm guest attach vm db@tuesday --cdrom; spm guest detach vm db@tuesday
            spm snapshot delete db keep; spm snapshot delete db tuesday
            """);
        // The definition must stand for the disk, although libvirt has rewritten the element for the live snapshot.
        await pool.A.DoAsync("""
            spm guest attach vm db --read-only; spm disk snapshot db wednesday
            virsh dumpxml vm --inactive | grep -E "/db\.|:$((1 << 62))'"
            """);
        await pool.A.RefusedAsync("spm guest attach vm db --cdrom", "spm guest detach vm vda");
        await pool.A.DoAsync("virsh destroy vm; spm guest detach vm vda; spm guest attach vm db --cdrom");

        await pool.A.DoAsync("""
            spm disk create logs 16M; spm disk snapshot logs monday; spm guest attach vm logs@monday --read-only; spm volume merge logs
            """);
        await pool.A.RefusedAsync("virsh start vm", "virsh detach-disk vm vda --config");
        await pool.A.DoAsync("virsh detach-disk vm vda --config; virsh start vm; virsh destroy vm");
    }

    [Theory(Explicit = true)]
    [InlineData("")]
    [InlineData("--read-only", Explicit = true)]
    public async Task An_NBD_element_is_corrected_after_a_merge_and_a_move(string mode)
    {
        await using var pool = await LibvirtPool.StartAsync("block", "file");
        await pool.A.DoAsync($"""
            spm disk create db 16M --domain main; spm disk snapshot db monday
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm; spm guest attach vm db {mode}
            spm snapshot delete db monday; spm disk move db --to-domain next
            """);

        Assert.Contains("is vda of", await pool.A.DoAsync($"spm guest attach vm db {mode}; virsh start vm; virsh destroy vm"));
    }

    [Fact(Explicit = true)]
    public async Task A_registered_guest_follows_its_read_only_disk_although_an_earlier_release_has_defined_it()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk create maps 16M; {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm db; spm guest attach vm maps --read-only; spm guest register vm
            virsh dumpxml vm | sed "s/:$((1 << 62))//" | virsh define /dev/stdin
            spm disk snapshot maps old; spm guest start vm
            """);

        Assert.Contains($":{1L << 62}", await pool.A.DoAsync("virsh domblklist vm; virsh destroy vm"));
    }

    [Fact(Explicit = true)]
    public async Task The_labelling_of_an_earlier_definition_does_not_undo_the_definition_that_a_start_writes_meanwhile()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk create maps 16M; {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm db; spm guest attach vm maps --read-only; spm guest register vm
            """);
        await pool.A.KillAsync("node", "TERM");
        // The node's virsh delays the labelling until the guest is defined anew, or for 30 s. The start then waits for the labelling.
        await pool.A.DoAsync("""
            virsh dumpxml vm | sed "s/:$((1 << 62))//" | virsh define /dev/stdin
            rm -r /var/lib/spm/upgrades
            mkdir /run/slow; cat >/run/slow/virsh <<'END'
            #!/bin/bash
            await() { for _ in {1..300}; do [ -e $1 ] || sleep 0.1; done; }
            [ $2 != update-device ] || { touch /run/slow/labelling; await /run/slow/define; }
            [ $2 != start ] || await /run/slow/update-device
            /usr/bin/virsh "$@" && touch /run/slow/$2
            END
            chmod +x /run/slow/virsh
            PATH=/run/slow:$PATH spm node >/run/slow/log 2>&1 </dev/null & echo $! >/run/node.pid
            """);
        await pool.A.UntilAsync("the node labels the source", "test -e /run/slow/labelling");
        await pool.A.JoinedAsync();

        await pool.A.DoAsync("spm disk snapshot maps old; spm guest start vm");

        Assert.Contains($":{1L << 62}", await pool.A.DoAsync("virsh domblklist vm; virsh destroy vm"));
    }

    [Theory]
    [InlineData("block", "spm disk create db 16M; spm guest attach vm db; spm guest register vm")]
    [InlineData("file", "true", Explicit = true)]
    public async Task A_node_labels_the_read_only_sources_that_an_earlier_release_has_defined(string kind, string register)
    {
        await using var pool = await LibvirtPool.StartAsync(kind);
        await pool.A.DoAsync($"""
            spm disk create maps 16M; spm disk create logs 16M; spm disk snapshot logs monday
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm volume create --parent logs@monday --alias trial; spm guest attach vm trial
            spm guest attach vm maps --cdrom; spm guest attach vm logs@monday --read-only; {register}
            """);
        var labelled = await pool.A.DoAsync("virsh domblklist vm | tee /run/labelled");
        await pool.A.KillAsync("node", "TERM");
        await pool.A.DoAsync("virsh dumpxml vm | sed -E 's/@@[0-9]+|@@branch|:[0-9]{19}//' | virsh define /dev/stdin");
        await pool.A.DoAsync("rm -r /var/lib/spm/upgrades");
        Assert.NotEqual(labelled, await pool.A.DoAsync("virsh domblklist vm"));

        await pool.A.StartNodeAsync();

        await pool.A.UntilAsync("the sources are labelled", "virsh domblklist vm | cmp - /run/labelled");
        await pool.A.DoAsync("virsh start vm; virsh destroy vm");
    }

    [Theory(Explicit = true)]
    [InlineData("block")]
    public async Task G7_a_saved_guest_resumes_after_a_snapshot_of_its_read_only_disk_but_not_after_a_change(string kind)
    {
        await using var pool = await LibvirtPool.StartAsync(kind);
        await pool.A.DoAsync($"""
            spm disk create maps 16M; {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm maps --read-only; virsh start vm; virsh managedsave vm
            """);

        var state = await pool.A.DoAsync("spm disk snapshot maps monday; virsh start vm; virsh domstate vm --reason");
        Assert.Contains("running (restored)", state);

        state = await pool.A.DoAsync($"""
            virsh managedsave vm; {IdleGuest.Unnoticed("spm snapshot revert maps monday --yes")}; virsh start vm; virsh domstate vm --reason
            """);
        Assert.Contains("running (restored)", state);

        await pool.A.DoAsync($"virsh managedsave vm; {IdleGuest.Unnoticed("spm disk resize maps 32M")}");
        await pool.A.RefusedAsync("virsh start vm", "virsh start vm --force-boot");

        var waived = "touch /var/lib/spm/saved/$(virsh domuuid vm).unchanged; virsh start vm; virsh domstate vm --reason";
        Assert.Contains("running (restored)", await pool.A.DoAsync(waived));

        // An NBD element names the volume that the merge deletes.
        await pool.A.DoAsync("virsh managedsave vm");
        await pool.A.DoAsync(IdleGuest.Unnoticed("spm snapshot delete maps monday; spm disk resize maps 48M; spm volume template maps"));
        await pool.A.RefusedAsync("virsh start vm", "'maps' was reverted, resized");
        Assert.Contains("running (restored)", await pool.A.DoAsync(waived));
    }

    [Theory(Explicit = true)]
    [InlineData("--read-only", Explicit = true)]
    [InlineData("")]
    public async Task G7_a_saved_guest_does_not_resume_on_the_original_of_its_deleted_branch(string mode)
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk snapshot db monday; spm volume create --parent db@monday --alias trial
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm trial {mode}; virsh start vm; virsh managedsave vm; {IdleGuest.Unnoticed("spm disk delete trial --yes")}
            """);

        await pool.A.RefusedAsync("virsh start vm", "vda was moved, replaced or deleted");
    }

    [Fact(Explicit = true)]
    public async Task The_first_snapshot_of_a_branch_does_not_replace_the_branch()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk snapshot db monday; spm volume create --parent db@monday --alias trial
            spm disk snapshot trial first; {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm trial --read-only; spm guest attach vm trial@first --read-only
            """);

        Assert.Matches(@"(?s)vda .*/trial@@branch\..*vdb .*/trial@first@@", await pool.A.DoAsync("virsh domblklist vm"));

        // Version 1.1.0 named a disk that has a branch by its top volume.
        var before = await pool.A.DoAsync("virsh domblklist vm");
        var top = (await pool.A.TypeAsync("spm volume info trial --json")).Succeeded().Json.GetProperty("volume").GetString();
        await pool.A.KillAsync("node", "TERM");
        await pool.A.DoAsync("rm -r /var/lib/spm/upgrades");
        await pool.A.DoAsync($"virsh dumpxml vm | sed -E 's|/trial@@branch[.][0-9a-f-]+|/trial.{top}|' | virsh define /dev/stdin");
        Assert.NotEqual(before, await pool.A.DoAsync("virsh domblklist vm"));
        await pool.A.StartNodeAsync();
        await pool.A.UntilAsync("the path is corrected", $"virsh domblklist vm | grep vda | grep -v {top}");
        Assert.Equal(before, await pool.A.DoAsync("virsh domblklist vm"));
    }
}
