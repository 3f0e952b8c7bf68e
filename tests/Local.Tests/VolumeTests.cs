using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux;
using OvirtSpm.Storage.Local;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Local.Tests;

/// What people do with volumes of a host's own disk, on a real file system.
[Trait("suite", "local")]
public class VolumeTests(BtrfsDisk disk)
{
    [Fact]
    public async Task Machines_of_one_template_are_snapshots_that_take_nothing_and_change_nobody_else()
    {
        await using var pool = await disk.OwnAsync();
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "raw", "deb"));
        var (one, two) = (await pool.CreateAsync("one", parent: "deb"), await pool.CreateAsync("two", parent: "deb"));

        Assert.Equal(0, (await pool.InfoAsync("one")).OwnBytes);
        Assert.Equal(ScriptedTemplates.DiskBytes, one.VirtualSizeBytes);
        Write(pool.PathOf(one), 0, 'x');
        Assert.Equal(('x', 'a'), (Read(pool.PathOf(one), 0), Read(pool.PathOf(two), 0)));
        Assert.True((await pool.InfoAsync("one")).OwnBytes > 0);

        // As btrfs itself says it.
        var template = await pool.Pool.FindAsync("deb");
        var (above, below) = (Show($"{pool.Path}/vol/{one.Volume}"), Show($"{pool.Path}/base/{template.Name}"));
        Assert.Equal(below["UUID"], above["Parent UUID"]);
        Assert.Contains("readonly", below["Flags"]);
        Assert.Equal("660", Tool.Run("stat", "-c", "%a", pool.PathOf(one)).Trim());
        Assert.Contains("C", Tool.Run("lsattr", pool.PathOf(one)).Split(' ')[0]);
        Assert.Throws<IOException>(() => Write($"{pool.Path}/base/{template.Name}/disk.raw", 0, 'x'));
    }

    [Fact]
    public async Task A_protected_disk_or_template_is_neither_deleted_nor_reset_and_its_copies_are_free()
    {
        await using var pool = await disk.OwnAsync();
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "raw", "deb"));
        await pool.Pool.AskAsync(new VolumeChange.Protect { Volume = "deb" });
        Assert.Null((await pool.CreateAsync("one", parent: "deb")).Protected);
        await pool.Pool.AskAsync(new VolumeChange.Protect { Volume = "one" });
        await pool.Pool.AskAsync(new VolumeChange.Set("""{"DiskAlias":"two"}""") { Volume = "one" });
        await pool.Pool.AskAsync(new VolumeChange.Rename("db") { Volume = "two" });

        foreach (var request in (IPoolRequest[])
            [new DeleteVolumeRequest("db"), new VolumeChange.Set(Resets: true) { Volume = "db" }, new ForgetTemplateRequest("deb")])
        {
            Assert.Contains("protected", (await Assert.ThrowsAsync<Refusal>(() => request.AskAsync(pool.Pool))).Message);
        }
        await pool.Pool.AskAsync(new VolumeChange.Protect(On: false) { Volume = "db" });
        Assert.Equal("db", (await pool.Pool.AskAsync(new DeleteVolumeRequest("db"))).Alias);
    }

    [Fact]
    public async Task The_next_owner_knows_the_request_ids_even_if_a_crash_lost_the_outcome()
    {
        var (path, client) = (await disk.NewDomainAsync(), $"0.{Guid.NewGuid():N}");
        var creation = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1 << 20, "raw", "db", Request: $"{client}.1");
        var deletion = new DeleteVolumeRequest("db", $"{client}.2");
        await using (var first = await disk.OwnAsync(path))
        {
            await first.Pool.AskAsync(creation);
            await first.Pool.AskAsync(deletion);
            var file = $"{first.Store.KeptFolder}/requests";
            await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file))[..^20]);
        }
        await using var next = await disk.OwnAsync(path);
        var newer = await next.CreateAsync("db");

        Assert.Equal(creation.Volume, (await next.Pool.AskAsync(deletion)).Volume);
        Assert.Equal(RefusalCode.NotFound, (await Assert.ThrowsAsync<Refusal>(() => next.Pool.AskAsync(creation))).Code);
        var other = await Assert.ThrowsAsync<Refusal>(() => next.Pool.AskAsync(deletion with { Volume = newer.Volume }));
        Assert.Equal(RefusalCode.Invalid, other.Code);
        Assert.Equal(newer.Volume, Assert.Single(await next.Pool.AskAsync(new ListVolumesRequest())).Volume);
    }

    [Fact]
    public async Task A_unique_alias_is_refused_to_a_second_volume_but_not_to_a_repeated_request()
    {
        await using var pool = await disk.OwnAsync();
        var request = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 64 << 20, "raw", "db", Unique: true);
        await pool.Pool.AskAsync(request);

        var refused = await Assert.ThrowsAsync<Refusal>(() => pool.Pool.AskAsync(request with { Volume = $"{Guid.NewGuid()}" }));
        Assert.Equal((RefusalCode.Conflict, "ALIAS_IN_USE"), (refused.Code, refused.Reason));
        Assert.Equal(request.Volume, (await pool.Pool.AskAsync(request)).Volume);
    }

    [Fact]
    public async Task Deleting_with_snapshots_keeps_the_volume_that_it_was_created_from()
    {
        await using var pool = await disk.OwnAsync();
        var origin = await pool.CreateAsync("db");
        await pool.CreateAsync("copy", parent: "db");

        await pool.Pool.AskAsync(new DeleteVolumeRequest("copy", WithSnapshots: true));
        Assert.Equal(origin.Volume, Assert.Single(await pool.Pool.AskAsync(new ListVolumesRequest())).Volume);
    }

    [Fact]
    public async Task A_volume_is_snapshotted_resized_renamed_and_deleted_while_others_stay()
    {
        await using var pool = await disk.OwnAsync();
        var first = await pool.CreateAsync("first");
        Write(pool.PathOf(first), 5000, 'q');
        var snapshot = await pool.Pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 128 << 20, "cow", "later", Parent: "first"));
        Assert.Equal((128L << 20, 'q'), (new FileInfo(pool.PathOf(snapshot)).Length, Read(pool.PathOf(snapshot), 5000)));

        Assert.Equal(100L << 20, (await pool.Pool.AskAsync(new VolumeChange.Resize(100 << 20) { Volume = "first" })).VirtualSizeBytes);
        Assert.Equal(100L << 20, new FileInfo(pool.PathOf(first)).Length);
        Assert.Equal("Grüße 1", (await pool.Pool.AskAsync(new VolumeChange.Rename("Grüße 1") { Volume = "first" })).Alias);
        await pool.Pool.AskAsync(new DeleteVolumeRequest(first.Volume));
        Assert.Equal('q', Read(pool.PathOf(snapshot), 5000));
        Assert.Equal(["later"], (await pool.Pool.AskAsync(new ListVolumesRequest())).Select(volume => volume.Alias));

        // Another process sees the same.
        await pool.DisposeAsync();
        await using var again = await disk.OwnAsync(pool.Path);
        Assert.Equal(["later"], (await again.Pool.AskAsync(new ListVolumesRequest())).Select(volume => volume.Alias));
        Assert.Empty(Directory.EnumerateFileSystemEntries($"{pool.Path}/part"));
    }

    [Fact]
    public async Task A_disk_that_QEMU_has_grown_keeps_its_end_in_copies_and_is_never_shortened()
    {
        await using var pool = await disk.OwnAsync();
        var path = pool.PathOf(await pool.CreateAsync("db"));
        Tool.Run("qemu-img", "resize", "-f", "raw", path, "128M");
        Write(path, 120 << 20, 'e');

        Assert.Equal(128L << 20, (await pool.InfoAsync("db")).VirtualSizeBytes);
        await RefusedAsync("would be truncated", new VolumeChange.Resize(100 << 20) { Volume = "db" }, pool);
        var copy = await pool.CreateAsync("copy", parent: "db");
        Assert.Equal((128L << 20, 'e'), (copy.VirtualSizeBytes, Read(pool.PathOf(copy), 120 << 20)));
    }

    [Fact]
    public async Task A_disk_with_an_external_snapshot_is_neither_activated_nor_copied_until_that_is_merged()
    {
        await using var pool = await disk.OwnAsync();
        var path = pool.PathOf(await pool.CreateAsync("db"));
        var overlay = Path.ChangeExtension(path, "monday");
        Tool.Run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", path, overlay);

        await RefusedAsync(overlay, new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "raw", null, Parent: "db"), pool);
        await RefusedAsync(overlay, new MeasureVolumeRequest("db"), pool);
        var refusal = await Assert.ThrowsAsync<Refusal>(() => pool.Pool.AttachAsync("db", readOnly: false));
        Assert.Contains("external snapshot", refusal.Message, StringComparison.Ordinal);

        File.Delete(overlay);
        Assert.Equal(path, (await pool.Pool.AttachAsync("db", readOnly: false)).Path);
    }

    [Fact]
    public async Task What_a_guest_uses_is_not_deleted_and_active_volumes_are_told_after_a_restart()
    {
        Tool.Needs("qemu-io");
        await using var pool = await disk.OwnAsync();
        var volume = await pool.CreateAsync("db");
        var (_, path) = await pool.Pool.AttachAsync("db", readOnly: false);
        Assert.Equal(path, (await pool.Pool.AttachAsync(volume.Volume, readOnly: false)).Path);
        await RefusedAsync("is active on this host", new DeleteVolumeRequest("db"), pool);
        await pool.DisposeAsync();

        await using var again = await disk.OwnAsync(pool.Path);
        Assert.Equal(["host1"], (await again.InfoAsync("db")).ActiveOn);
        using (var guest = Tool.Start("qemu-io", "-f", "raw", path))
        {
            await guest.StandardInput.WriteLineAsync("write -P 1 0 1M");
            await guest.StandardInput.FlushAsync();
            await guest.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken);
            Assert.Contains("in use by a program that has its file open", (await Assert.ThrowsAsync<Refusal>(() => again.Pool.DetachAsync("db", force: false))).Message);
            await guest.StandardInput.WriteLineAsync("quit");
            await guest.WaitForExitAsync(TestContext.Current.CancellationToken);
        }
        await again.Pool.DetachAsync("db", force: false);
        await again.Pool.AskAsync(new DeleteVolumeRequest("db"));
    }

    [Fact]
    public async Task Images_come_in_and_go_out_also_while_a_guest_writes()
    {
        Tool.Needs("qemu-img");
        await using var pool = await disk.OwnAsync();
        var (file, back) = (disk.Outside($"{Guid.NewGuid():n}.qcow2"), disk.Outside($"{Guid.NewGuid():n}.vmdk"));
        Tool.Run("qemu-img", "create", "-q", "-f", "qcow2", file, "100M");
        Tool.Run("qemu-io", "-c", "write -P 9 30M 3M", file);
        using (var source = await ImageSource.OpenLockedAsync(file, DiskFormat.Qcow2, ImageFile.Open(file)))
        {
            await pool.Pool.ImportVolumeAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "in"), source, new Progress<double>(), CancellationToken.None);
        }
        var (volume, path) = await pool.Pool.AttachAsync("in", readOnly: false);
        Assert.Equal(3 << 20, volume.AllocatedBytes);
        await pool.Pool.ExportVolumeAsync("in", back, DiskFormat.Vmdk, new Progress<double>(), CancellationToken.None);
        Tool.Run("qemu-img", "compare", "-f", "qcow2", "-F", "vmdk", file, back);
        Assert.Equal(2, Directory.EnumerateDirectories(pool.Path, "*", SearchOption.TopDirectoryOnly).Count(folder => folder.EndsWith("part") || folder.EndsWith("vol")));
        Assert.Empty(Directory.EnumerateFileSystemEntries($"{pool.Path}/part"));
    }

    [Fact]
    public async Task A_volume_that_resets_begins_with_the_newest_template_of_that_name()
    {
        await using var pool = await disk.OwnAsync();
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "raw", "deb"));
        var volume = await pool.CreateAsync("kiosk", parent: "deb");
        Assert.True((await pool.Pool.AskAsync(new VolumeChange.Set(Resets: true) { Volume = "kiosk" })).Resets);
        Write((await pool.Pool.AttachAsync("kiosk", readOnly: false)).Path, 0, 'x');
        await pool.Pool.DetachAsync("kiosk", force: false);
        Assert.Equal('a', Read((await pool.Pool.AttachAsync("kiosk", readOnly: false)).Path, 0));

        // Asked again while it is active, nothing is lost.
        Write(pool.PathOf(volume), 0, 'y');
        Assert.Equal('y', Read((await pool.Pool.AttachAsync("kiosk", readOnly: false)).Path, 0));
        await pool.Pool.DetachAsync("kiosk", force: false);
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:b", "raw", "deb"));
        Assert.Equal('b', Read((await pool.Pool.AttachAsync("kiosk", readOnly: false)).Path, 0));
        Assert.Equal(volume.Volume, (await pool.InfoAsync("kiosk")).Volume);
    }

    [Fact]
    public async Task A_tree_holds_no_more_than_its_limit_and_goes_with_the_subvolumes_that_a_container_made()
    {
        await using var pool = await disk.OwnAsync();
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "tree", "root"));
        var tree = await pool.Pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 20 << 20, "cow", "c1", Parent: "root"));
        Assert.Equal("tree", tree.Format);
        var root = (await pool.Pool.AttachAsync("c1", readOnly: false)).Path;
        Assert.Equal("test:a", File.ReadAllText($"{root}/bin/sh"));
        // Nobody but root reaches programs that run as the container's root.
        Assert.Equal("700", Tool.Run("stat", "-c", "%a", Path.GetDirectoryName(root)!).Trim());
        Directory.CreateSymbolicLink($"{root}/out", "/");
        Tool.Run("btrfs", "subvolume", "create", $"{root}/inner");
        await File.WriteAllBytesAsync($"{root}/fits", new byte[10 << 20], TestContext.Current.CancellationToken);
        Tool.Run("sync", "-f", root);
        Assert.NotEqual(0, Tool.Try("dd", "if=/dev/zero", $"of={root}/more", "bs=1M", "count=40", "oflag=direct").Code);
        await pool.Pool.DetachAsync("c1", force: false);
        await pool.Pool.AskAsync(new DeleteVolumeRequest("c1"));
        using var stop = new CancellationTokenSource();
        var tending = pool.Store.TendAsync(new BackgroundLoops(TimeProvider.System, NullLogger.Instance), stop.Token);
        await AsyncWait.UntilAsync(() => !Directory.EnumerateFileSystemEntries($"{pool.Path}/gone").Any());
        stop.Cancel();
        await tending;
    }

    [Fact]
    public async Task A_file_system_that_is_made_anew_gets_its_machines_back_from_their_templates()
    {
        var uuid = Guid.NewGuid();
        var path = await disk.NewDomainAsync(uuid: uuid);
        await using (var before = await disk.OwnAsync(path))
        {
            await before.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "raw", "deb"));
            Write(before.PathOf(await before.CreateAsync("vm", parent: "deb")), 0, 'x');
            await before.CreateAsync("own");
        }
        var other = await disk.NewDomainAsync(uuid: uuid);
        await using var pool = await disk.OwnAsync(other);
        Assert.Equal([("deb", "elsewhere"), ("own", "lost"), ("vm", "lost")], (await pool.Pool.AskAsync(new ListVolumesRequest())).Select(volume => (volume.Alias, volume.State)).Order());
        Assert.Equal('a', Read((await pool.Pool.AttachAsync("vm", readOnly: false)).Path, 0));
        Assert.Contains("is lost, and there is no template", (await Assert.ThrowsAsync<Refusal>(() => pool.Pool.AttachAsync("own", readOnly: false))).Message);
        await pool.Pool.AskAsync(new DeleteVolumeRequest("own"));
        Assert.Equal(2, (await pool.Pool.AskAsync(new ListVolumesRequest())).Count);
    }

    [Fact]
    public async Task A_containers_home_lies_elsewhere_and_outlives_the_file_system()
    {
        var (uuid, homes) = (Guid.NewGuid(), Directory.CreateDirectory(disk.Outside("homes")).FullName);
        var settings = StoreSettings.Default with { Homes = homes };
        await using (var before = await disk.OwnAsync(await disk.NewDomainAsync(settings, uuid)))
        {
            await before.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "tree", "root"));
            await before.CreateAsync("c1", parent: "root", format: "cow");
            File.WriteAllText($"{(await before.Pool.AttachAsync("c1", readOnly: false)).Path}/log", "lost");
            File.WriteAllText($"{homes}/c1/letter", "kept");
        }
        var (path, root) = (await disk.NewDomainAsync(settings, uuid), "");
        await using (var pool = await disk.OwnAsync(path))
        {
            root = (await pool.Pool.AttachAsync("c1", readOnly: false)).Path;
        }
        Assert.Equal((false, "kept"), (File.Exists($"{root}/log"), File.ReadAllText($"{homes}/c1/letter")));
        Assert.Equal(
            $"lxc.rootfs.path = dir:{root}\nlxc.mount.entry = {homes}/c1 home none bind,create=dir 0 0\n",
            Tool.Run("env", $"SPM_KEPT={disk.Kept}", Path.Combine(AppContext.BaseDirectory, "spm"), "volume", "activate", "c1", "--print", "lxc", "--domain", path));
        await Assert.ThrowsAsync<Refusal>(() => disk.NewDomainAsync(settings with { Homes = disk.Mount }));
    }

    public static TheoryData<string, object> Refusals => new()
    {
        { "less than the 64 MiB", new VolumeChange.Resize(1 << 20) { Volume = "db" } },
        { "nothing to merge", new VolumeChange.Merge { Volume = "db" } },
        { "was not created from a template", new VolumeChange.Set(Resets: true) { Volume = "db" } },
        { "--wipe is not supported", new DeleteVolumeRequest("db", Wipe: true) },
        { "is less than the 64 MiB of 'db'", new CreateVolumeRequest($"{Guid.NewGuid()}", null, 4096, "raw", null, Parent: "db") },
        { "no volume has the uuid or alias", new DeleteVolumeRequest("nobody") },
        { "is out of range: use 1 byte to", new CreateVolumeRequest($"{Guid.NewGuid()}", null, long.MaxValue, "raw", null) },
        { "no leading or trailing space", new CreateVolumeRequest($"{Guid.NewGuid()}", null, 4096, "raw", " x") },
        { "must be a uuid", new CreateVolumeRequest("x", null, 4096, "raw", null) },
        { "needed, but", new CreateVolumeRequest($"{Guid.NewGuid()}", null, 1L << 42, "raw", null, Preallocate: true) },
        { "is no address of a template", new AddTemplateRequest($"{Guid.NewGuid()}", "gopher://x", "raw") },
        { "is not a template", new ForgetTemplateRequest("db") },
        { "has no leases", new ListLeasesRequest() },
        { "'btrfs device add DEVICE", new AddDeviceRequest("/dev/x") },
    };

    [Theory]
    [MemberData(nameof(Refusals))]
    public async Task What_makes_no_sense_is_refused_with_a_reason_and_changes_nothing(string why, object request)
    {
        await using var pool = await disk.OwnAsync();
        await pool.CreateAsync("db");
        var before = Tool.Run("find", pool.Path, "-printf", "%p %i %T@\\n");
        var refusal = await Assert.ThrowsAsync<Refusal>(() => ((IPoolRequest)request).AskAsync(pool.Pool));
        Assert.Contains(why, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, Tool.Run("find", pool.Path, "-printf", "%p %i %T@\\n"));
    }

    [Fact]
    public async Task A_plain_directory_where_a_subvolume_belongs_is_reported_and_removed_only_when_asked()
    {
        await using var pool = await disk.OwnAsync();
        var strange = Directory.CreateDirectory($"{pool.Path}/vol/{Guid.NewGuid()}/x").Parent!.FullName;
        Assert.Equal(strange, (await pool.Pool.AskAsync(new GarbageRequest(false))).Items.Single().Place);
        Assert.True(Directory.Exists(strange));
        Assert.True((await pool.Pool.AskAsync(new GarbageRequest(true))).Items.Single().Collected);
        Assert.False(Directory.Exists(strange));
    }

    static Task RefusedAsync(string why, IPoolRequest request, OwnedPool pool) =>
        OvirtSpm.Tests.Shared.Refusals.RefusedAsync(why, () => request.AskAsync(pool.Pool));

    static Dictionary<string, string> Show(string subvolume) => Tool.Run("btrfs", "subvolume", "show", subvolume).Split('\n').Select(line => line.Split(':', 2)).Where(pair => pair.Length == 2)
        .DistinctBy(pair => pair[0].Trim()).ToDictionary(pair => pair[0].Trim(), pair => pair[1].Trim());

    static void Write(string path, long offset, char letter)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        RandomAccess.Write(file, [(byte)letter], offset);
        RandomAccess.FlushToDisk(file);
    }

    static char Read(string path, long offset)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var one = new byte[1];
        RandomAccess.Read(file, one, offset);
        return (char)one[0];
    }
}
