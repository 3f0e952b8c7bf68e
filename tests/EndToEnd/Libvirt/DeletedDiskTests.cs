namespace OvirtSpm.EndToEnd.Libvirt;

[Trait("suite", "libvirt")]
public sealed class DeletedDiskTests
{
    const string Gone = "it may have been deleted";

    [Fact(Explicit = true)]
    public async Task R52_no_guest_of_a_deleted_disk_continues_on_a_branch_that_takes_over_its_volume()
    {
        await using var pool = await LibvirtPool.StartAsync("block", "file");
        await pool.A.DoAsync($"""
            for guest in vm reader earlier; do {IdleGuest.Install} --name $guest --disk none; virsh destroy $guest; done
            spm disk create db 16M --domain main; spm guest attach earlier db
            virsh dumpxml earlier | sed '/<metadata>/,/<.metadata>/d' | virsh define /dev/stdin
            spm guest attach vm db; spm guest attach reader db --read-only; virsh start reader; virsh save reader /run/reader.save
            """);
        await pool.A.UntilAsync("the disk of the earlier definition is recorded", "virsh dumpxml earlier | grep spm:source");

        await pool.A.DoAsync("""
            spm disk snapshot db monday; spm volume create --parent db@monday --alias trial; spm disk delete db --yes
            spm disk rename trial db; spm volume merge db
            """);

        await pool.A.RefusedAsync("virsh start vm", Gone);
        await pool.A.RefusedAsync("virsh start reader", Gone);
        await pool.A.RefusedAsync("virsh start earlier", Gone);
        await pool.A.RefusedAsync("virsh restore /run/reader.save", "vda was moved, replaced or deleted");
        await pool.A.DoAsync("virsh detach-disk reader vda --config; virsh start reader; virsh destroy reader");
        Assert.Contains("is vda of", await pool.A.DoAsync("spm guest attach vm db; virsh start vm; virsh destroy vm"));

        await pool.A.DoAsync("spm disk move db --to-domain next; virsh start vm; virsh destroy vm");
        await pool.A.RefusedAsync("virsh start earlier", Gone);
    }

    [Fact(Explicit = true)]
    public async Task R52_a_registered_guest_keeps_its_branch_and_takes_no_other_disk_for_an_edit()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        var defined = await pool.A.DoAsync($"""
            spm disk create os 16M; spm disk create db 16M; spm disk snapshot db monday; spm volume create --parent db@monday --alias trial
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm os; spm guest attach vm trial; spm guest register vm; virsh dumpxml vm
            """);
        Assert.Contains("drive:vdb", defined);

        var sources = await pool.A.DoAsync("spm disk compact trial >/dev/null; spm guest start vm; virsh domblklist vm; virsh destroy vm");
        var branch = (await pool.A.TypeAsync("spm volume info trial --json")).Succeeded().Json.GetProperty("volume").GetString();
        Assert.Matches($"vdb +{branch}", sources);

        // A definition of version 1.1.0 has no entries.
        await pool.A.DoAsync("spm disk delete trial --yes; virsh dumpxml vm | sed /spm:source/d | virsh define /dev/stdin");
        await pool.A.RefusedAsync("spm guest start vm", "is in no domain of this host");
    }

    [Fact(Explicit = true)]
    public async Task R52_attaching_a_branch_again_does_not_give_it_to_the_drive_of_the_deleted_disk()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        await pool.A.DoAsync($"""
            spm disk create db 16M; {IdleGuest.Install} --name vm --disk none; virsh destroy vm; spm guest attach vm db --read-only
            spm disk snapshot db monday; spm volume create --parent db@monday --alias trial; spm guest attach vm trial --read-only
            spm disk delete db --yes; spm volume merge trial; spm guest attach vm trial --read-only
            """);

        await pool.A.RefusedAsync("virsh start vm", "virsh detach-disk vm vda --config");
        Assert.DoesNotContain("drive:vda", await pool.A.DoAsync("spm guest detach vm vda; virsh dumpxml vm"));
    }

    [Fact(Explicit = true)]
    public async Task R52_a_disk_does_not_replace_the_drive_whose_id_is_the_uuid_of_its_volume()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk snapshot db monday; spm volume create --parent db@monday --alias trial
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm; spm guest attach vm trial
            spm disk snapshot trial first; spm volume create --parent trial@first --alias other
            spm disk delete trial --yes; spm volume merge other
            """);

        Assert.Contains("is vdb of", await pool.A.DoAsync("spm guest attach vm other"));
        await pool.A.RefusedAsync("virsh start vm", "virsh detach-disk vm vda --config");

        await pool.A.DoAsync("spm backup create other --to /run/kept; spm disk delete other --yes; spm backup restore /run/kept");
        await pool.A.RefusedAsync("virsh start vm", "virsh detach-disk vm vda --config");
        await pool.A.DoAsync("virsh detach-disk vm vda --config; virsh start vm; virsh destroy vm");
    }

    [Fact(Explicit = true)]
    public async Task R52_a_registered_guest_follows_its_disk_to_an_overlay_but_not_its_name_to_a_branch()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        var sources = await pool.A.DoAsync($"""
            spm disk create os 16M; spm disk create db 16M; spm disk snapshot db monday; spm volume create --parent db@monday --alias trial
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm
            spm guest attach vm os; spm guest attach vm db --read-only; spm guest register vm
            spm volume create --parent db --alias today; spm guest start vm; virsh domblklist vm; virsh destroy vm
            """);
        var overlay = (await pool.A.TypeAsync("spm volume info today --json")).Succeeded().Json.GetProperty("volume").GetString();
        Assert.Matches($"vdb +{overlay}", sources);

        await pool.A.DoAsync("spm disk delete today --yes; spm disk delete db --yes; spm disk rename trial db");
        await pool.A.RefusedAsync("spm guest start vm", "is in no domain of this host");
    }

    [Fact(Explicit = true)]
    public async Task G7_a_save_file_names_its_branch_after_a_live_snapshot_without_the_record_of_its_host()
    {
        await using var pool = await LibvirtPool.StartAsync("block");
        await pool.A.DoAsync($"""
            spm disk create db 16M; spm disk snapshot db monday; spm volume create --parent db@monday --alias trial
            {IdleGuest.Install} --name vm --disk none; virsh destroy vm; spm guest attach vm trial; virsh start vm
            """);
        await pool.A.WatchesAsync(disks: 1);

        await pool.A.DoAsync($"""
            spm disk snapshot trial first; virsh managedsave vm; {IdleGuest.Unnoticed("spm disk delete trial --yes")}
            record=/var/lib/spm/saved/$(virsh domuuid vm); rm $record.json; touch $record.unchanged
            """);

        await pool.A.RefusedAsync("virsh start vm", "vda was moved, replaced or deleted");
    }
}
