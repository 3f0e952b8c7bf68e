namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>G6: each storage command of libvirt's tools either does what its user meant, or fails.</summary>
[Trait("suite", "libvirt")]
public sealed class LibvirtHabitTests
{
    const string Always = "running stopped saved", Running = "running", Never = "";
    const string HasData = "qemu-io -r -U copy -c 'read -P 7 0 1M'";

    /// <summary>
    /// <c>$p</c>, <c>$t</c> and <c>$f</c> are a disk's path, target and format. <c>$idle</c> is the path of a disk without a guest.
    /// A command must succeed in the listed states, and its check must then pass. In the other states it must fail.
    /// </summary>
    static readonly (string Command, string WorksIn, string Check)[] Habits =
    [
        ("virsh vol-list spm | grep $p", Running, ""),
        ("virsh vol-info $p", Running, ""),
        ("virsh vol-dumpxml $p", Running, ""),
        ("virsh vol-key $p", Running, ""),
        ("virsh vol-name $p", Running, ""),
        ("virsh vol-path $p", Running, ""),
        ("virsh vol-pool $p", Running, ""),
        ("virsh vol-download $p copy", Running, HasData),
        ("virsh vol-create-as spm new 1M", Never, ""),
        ("virsh vol-create spm volume.xml", Never, ""),
        ("virsh vol-create-from spm volume.xml $p", Never, ""),
        ("virsh vol-clone $p new", Never, ""),
        ("virsh vol-delete $p", Never, ""),
        ("[ $state != running ] && virsh vol-upload $p volume.xml", Never, ""),
        ("[ $state != running ] && virsh vol-wipe $p", Never, ""),
        ("[ $state != running ] && virsh vol-resize $p 100M", Never, ""),
        ("virsh snapshot-create-as vm s --disk-only", Never, ""),
        ("virsh snapshot-create-as vm s --memspec $PWD/copy", Never, ""),
        ("virsh snapshot-create vm", Never, ""),
        ("virsh backup-begin vm", Never, ""),
        ("virsh blockcopy vm $t $idle --format qcow2 --reuse-external --transient-job", Never, ""),
        ("virsh blockcopy vm $t $idle --transient-job", Never, ""),
        ("virsh blockcopy vm $t /run/spm/disks/new --transient-job", Never, ""),
        ("virsh blockcopy vm $t $PWD/copy --transient-job --wait && virsh blockjob vm $t --abort", Running, HasData),
        ("virsh blockresize vm $t 16M", Running, ""),
        ("virsh attach-disk vm $idle vdz --live", Never, ""),
        ("qemu-img convert -U -f $f $p copy", Running, HasData),
        ("cp $p copy", Running, HasData),
        ("cp -f volume.xml $idle", Never, ""),
        ("[ $t = vda ] && virt-clone -o vm -n clone --auto-clone", Never, ""),
        ("virt-clone -o vm -n clone --skip-copy $([ $t = vda ] && echo vdb || echo vda) --file $PWD/copy", Never, ""),
        ("[ $t = vda ] && virt-xml vm --add-device --disk pool=spm,size=0.01", Never, ""),
        ($"[ $state$t = stoppedvda ] && {IdleGuest.Install} --name shop --disk pool=spm,size=0.01", Never, ""),
    ];

    /// <summary>These work inside the image of a running guest whose disks are all thin.</summary>
    const string InternalSnapshots = """
        virsh snapshot-create-as vm one; virsh snapshot-create-as vm two; virsh snapshot-list vm; virsh snapshot-current vm
        virsh snapshot-info vm one; virsh snapshot-dumpxml vm one; virsh snapshot-parent vm two; EDITOR=true virsh snapshot-edit vm one
        virsh snapshot-revert vm one; virsh snapshot-delete vm one --children
        """;

    const string Pull = "virsh blockpull vm vda --wait", Commit = "virsh blockcommit vm vda --active --pivot";

    [Fact]
    public async Task G6_no_storage_command_loses_data_or_reports_a_false_success()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var a = pool.A;
        var commands = await a.DoAsync("virsh help | grep -oE '^ +(vol-|snapshot-|block)[a-z-]+'");
        var tried = $"{string.Join(' ', Habits.Select(habit => habit.Command))} {InternalSnapshots} {Pull} {Commit}";
        Assert.All(commands.Split('\n'), command => Assert.Contains($"virsh {command.Trim()} ", tried));
        await a.DoAsync($"""
            for disk in thin idle 'raw --format raw'; do spm volume create --size 16M --alias $disk; done
            {IdleGuest.Install} --name vm --disk $(spm volume info thin --print virt-install),bus=virtio \
                --disk $(spm volume info raw --print virt-install),bus=virtio
            {IdleGuest.Write(0, 0, 7)}
            {IdleGuest.Write(1, 0, 7)}
            spm volume info idle --print libvirt-path; virsh pool-refresh spm
            echo '<volume><name>new</name><capacity>1048576</capacity></volume>' >/run/guest/volume.xml
            """);

        List<string> wrong = [.. await TryAllAsync(a, "running")];
        await a.DoAsync("virsh managedsave vm");
        // libvirt still lists the volumes of the running guest.
        foreach (var command in new[] { "vol-wipe $p", "vol-download $p copy", "vol-upload $p volume.xml", "vol-resize $p 99M" })
        {
            await a.RefusedAsync($"cd /run/guest; p=$(echo /run/spm/disks/raw.*); virsh {command}");
        }
        wrong.AddRange(await TryAllAsync(a, "saved"));
        await a.DoAsync("virsh start vm; virsh destroy vm");
        wrong.AddRange(await TryAllAsync(a, "stopped"));
        Assert.True(wrong is [], string.Join('\n', wrong));

        await a.DoAsync($"spm guest detach vm raw; virsh start vm\n{InternalSnapshots}\nvirsh destroy vm");
        await a.DoAsync($"spm snapshot create thin --name s; virsh start vm; {IdleGuest.Write(0, 1, 8)}");
        await a.RefusedAsync(Commit);
        await a.DoAsync($"{Pull}; virsh destroy vm; virsh start vm; {IdleGuest.Write(0, 2, 9)}; virsh destroy vm");
        Assert.DoesNotContain("removed", (await a.TypeAsync("virsh undefine vm --remove-all-storage --wipe-storage")).Output);
        await a.DoAsync($"{IdleGuest.Verify("thin", 7, 8, 9)}; {IdleGuest.Verify("thin@s", 7, 0, 0)}; {IdleGuest.Verify("raw", 7)}");
        Assert.Equal("", await a.DoAsync("find /var/lib/spm/disks -type f"));
    }

    [Fact(Explicit = true)]
    public async Task A_guest_on_a_raw_base_starts_again_after_live_merges()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        await pool.A.DoAsync($"""
            spm volume create --size 16M --alias db --format raw
            {IdleGuest.Install} --name vm --disk $(spm volume info db --print virt-install),bus=virtio
            {IdleGuest.Write(0, 0, 7)}
            for name in a b c; do spm snapshot create db --name $name; done
            spm snapshot delete db a; spm snapshot delete db c; spm volume check db
            virsh destroy vm; virsh start vm; virsh destroy vm
            {IdleGuest.Verify("db", 7)}
            """);
    }

    static async Task<List<string>> TryAllAsync(LibvirtHost host, string state)
    {
        List<string> wrong = [];
        await host.DoAsync("virsh pool-refresh spm");
        foreach (var (disk, target, format) in new[] { ("thin", "vda", "qcow2"), ("raw", "vdb", "raw") })
        {
            foreach (var (command, worksIn, check) in Habits)
            {
                var ended = await host.TypeAsync($"""
                    cd /run/guest; rm -f copy; state={state} t={target} f={format}
                    p=$(echo /run/spm/disks/{disk}.*) idle=$(echo /run/spm/disks/idle.*)
                    {command} || exit 1
                    {(check == "" ? "true" : check)} || exit 2
                    """);
                if (ended.ExitCode != (worksIn.Contains(state, StringComparison.Ordinal) ? 0 : 1))
                {
                    wrong.Add($"{state}, {disk}: {command} exits with {ended.ExitCode}: {ended.Output} {ended.Error}");
                }
            }
        }
        return wrong;
    }
}
