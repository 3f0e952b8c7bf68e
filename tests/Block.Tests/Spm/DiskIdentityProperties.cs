using OvirtSpm.Contracts;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm;

/// <summary>R52: what random operations on an SPM may do to the ids, the protection and the layers of disks.</summary>
public sealed class DiskIdentityProperties
{
    readonly HashSet<string?> seenIds = [];
    readonly HashSet<(string Volume, string? Disk)> seenLayers = [];
    readonly HashSet<string> done = [];
    BlockStoragePool pool = null!;
    Random random = null!;
    IReadOnlyList<VolumeReply> before = [], after = [];
    int names;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Sweep.Count(sample: 1, whole: 4))];

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("sweep", "sim")]
    public async Task Operations_keep_the_identity_of_every_disk_and_delete_only_what_they_name(int seed)
    {
        (pool, _, _) = await TestPool.LeadAsync();
        random = new Random(seed);
        for (var step = 0; step < 150; step++)
        {
            before = await pool.AskAsync(new ListVolumesRequest());
            seenIds.UnionWith(before.Select(volume => volume.Disk));
            seenLayers.UnionWith(before.Select(volume => (volume.Volume, volume.Disk)));
            await StepAsync();
            Assert.Distinct(after.Where(VolumePart.IsTop).Select(top => top.Disk));
            // An id returns only with a layer of its own disk, as when the snapshots above a named parent are deleted.
            var returned = after.Where(VolumePart.IsTop)
                .Where(top => seenIds.Contains(top.Disk) && before.All(one => one.Disk != top.Disk));
            Assert.All(returned, top => Assert.Contains((top.Volume, top.Disk), seenLayers));
            Assert.DoesNotContain(after, volume => volume.Part == VolumePart.Unfinished);
        }
        Assert.Superset(new HashSet<string> { "create", "branch", "overlay", "snapshot", "revert", "pull", "merge", "delete" }, done);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_parent_gets_a_new_id_each_time_that_an_overlay_is_pulled_off_it(bool deletesOverlays)
    {
        (pool, _, _) = await TestPool.LeadAsync();
        random = new Random(1);
        var parent = await pool.AskAsync(Overlay(null));
        for (var round = 0; round < 5; round++)
        {
            Assert.True(seenIds.Add(parent.Disk), $"round {round} has reused an id");
            var overlay = await pool.AskAsync(Overlay(parent));
            // Without a guest, a pull keeps the parent only if it has another child.
            var sibling = await pool.AskAsync(Overlay(parent));
            await pool.AskAsync(new VolumeChange.Pull(parent.Volume) { Volume = overlay.Volume });
            await pool.AskAsync(new DeleteVolumeRequest(sibling.Volume));
            Assert.Equal(parent.Disk, (await pool.AskAsync(new GetVolumeRequest(overlay.Volume))).Disk);
            if (deletesOverlays)
            {
                await pool.AskAsync(new DeleteVolumeRequest(overlay.Volume));
            }
            parent = await pool.AskAsync(new GetVolumeRequest(parent.Volume));
        }
    }

    [Fact]
    public async Task A_parent_keeps_its_id_when_a_second_overlay_is_pulled_off_it()
    {
        (pool, _, _) = await TestPool.LeadAsync();
        random = new Random(1);
        var parent = await pool.AskAsync(Overlay(null));
        var (first, second) = (await pool.AskAsync(Overlay(parent)), await pool.AskAsync(Overlay(parent)));

        await pool.AskAsync(new VolumeChange.Pull(parent.Volume) { Volume = second.Volume });
        await pool.AskAsync(new DeleteVolumeRequest(first.Volume));

        Assert.Equal(parent.Disk, (await pool.AskAsync(new GetVolumeRequest(parent.Volume))).Disk);
    }

    [Fact]
    public async Task A_refused_deletion_does_not_separate_a_parent()
    {
        (pool, _, _) = await TestPool.LeadAsync();
        random = new Random(1);
        var parent = await pool.AskAsync(Overlay(null));
        var middle = await pool.AskAsync(Overlay(parent));
        var top = await pool.AskAsync(Overlay(middle));

        await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(new DeleteVolumeRequest(middle.Volume)));
        await pool.AskAsync(new DeleteVolumeRequest(top.Volume));

        Assert.Equal(parent.Disk, (await pool.AskAsync(new GetVolumeRequest(middle.Volume))).Disk);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_original_disk_is_recreated_with_the_image_UUID(bool isBranch)
    {
        (pool, _, _) = await TestPool.LeadAsync();
        random = new Random(1);
        var disk = await pool.AskAsync(Overlay(null));
        if (isBranch)
        {
            var original = await pool.AskAsync(new VolumeChange.CreateSnapshot("shared") { Volume = disk.Volume });
            var branch = await pool.AskAsync(Overlay(disk));
            await pool.AskAsync(new DeleteVolumeRequest(original.Volume));
            disk = await pool.AskAsync(new VolumeChange.Pull("shared") { Volume = branch.Volume });
        }
        var top = await pool.AskAsync(new VolumeChange.CreateSnapshot("own") { Volume = disk.Volume });
        await pool.AskAsync(new DeleteVolumeRequest(top.Volume));

        var again = await pool.AskAsync(Overlay(disk) with { Alias = disk.Alias });

        Assert.Equal(isBranch ? again.Volume : disk.Image, again.Disk);
    }

    async Task StepAsync()
    {
        if (Pick(VolumePart.Top) is not { } top)
        {
            await CreateAsync("create", parent: null);
            return;
        }
        var snapshot = Pick(ChainOf(top).Skip(1))?.Volume ?? "none";
        await ((before.Count > 14 ? random.Next(9, 12) : random.Next(12)) switch
        {
            0 or 1 => KeepsAsync("snapshot", top, new VolumeChange.CreateSnapshot(NewName()) { Volume = top.Volume }),
            2 => CreateAsync("branch", Pick(VolumePart.Snapshot, VolumePart.NamedParent, VolumePart.Retired)),
            3 => KeepsAsync("overlay", top, Overlay(top)),
            4 => KeepsAsync("revert", top, new VolumeChange.Revert(snapshot) { Volume = top.Volume }),
            5 => KeepsAsync("rename", top, new VolumeChange.Rename(NewName()) { Volume = top.Volume }),
            6 => KeepsAsync("describe", top, new VolumeChange.Set($$"""{"DiskAlias":"{{NewName()}}"}""") { Volume = top.Volume }),
            7 => KeepsAsync("pull", top, new VolumeChange.Pull(top.Parent ?? "none") { Volume = top.Volume }),
            8 => KeepsAsync("merge", top, new VolumeChange.DeleteSnapshot(snapshot) { Volume = top.Volume }),
            9 => ProtectAsync(top),
            10 => DeleteAsync(top, withSnapshots: true),
            _ => DeleteAsync(Pick(VolumePart.Top, VolumePart.Retired)!, withSnapshots: false),
        });
    }

    async Task CreateAsync(string kind, VolumeReply? parent)
    {
        if (await TryAsync(kind, null, Overlay(parent)) is { } created)
        {
            Assert.Equal(VolumePart.Top, created.Part);
            Assert.DoesNotContain(created.Disk, seenIds);
            Assert.Empty(Removed());
        }
    }

    async Task KeepsAsync(string kind, VolumeReply top, IPoolRequest<VolumeReply> request)
    {
        if (await TryAsync(kind, top, request) is null)
        {
            return;
        }
        var now = Assert.Single(after, volume => VolumePart.IsTop(volume) && volume.Disk == top.Disk);
        Assert.True(top.Protected != true || now.Protected == true, $"{kind} has dropped the protection");
        Assert.Subset(ChainOf(top).Select(layer => layer.Volume).ToHashSet(), Removed());
        var most = kind switch { "revert" => int.MaxValue, "merge" or "pull" => 1, _ => 0 };
        Assert.InRange(Removed().Count, 0, most);
        if (kind == "pull")
        {
            Assert.Equal(top.Volume, now.Volume);
        }
    }

    async Task ProtectAsync(VolumeReply top)
    {
        var isOn = random.Next(4) == 0;
        foreach (var layer in isOn ? [top] : before.Where(volume => volume.Protected == true))
        {
            await pool.AskAsync(new VolumeChange.Protect(isOn) { Volume = layer.Volume });
        }
        after = await pool.AskAsync(new ListVolumesRequest());
        Assert.Equal(isOn, after.Single(volume => volume.Volume == top.Volume).Protected == true);
    }

    async Task DeleteAsync(VolumeReply top, bool withSnapshots)
    {
        var request = new DeleteVolumeRequest(top.Volume, WithSnapshots: withSnapshots) { KeepParents = true };
        if (await TryAsync("delete", top, request) is null)
        {
            return;
        }
        var own = ChainOf(top).Skip(1).TakeWhile(layer => withSnapshots && layer is { Part: VolumePart.Snapshot, Protected: null }
            && before.Count(child => child.Parent == layer.Volume) == 1);
        Assert.Equal(own.Append(top).Select(layer => layer.Volume).Order(), Removed().Order());
        // Only a parent that was part of the disk may continue it.
        foreach (var heir in after.Where(volume => VolumePart.IsTop(volume) && volume.Disk == top.Disk))
        {
            Assert.Equal(top.Disk, before.Single(volume => volume.Volume == heir.Volume).Disk);
        }
    }

    /// <summary>Runs a request, and checks that every disk but its target is as before.</summary>
    /// <returns>Null if the request was refused.</returns>
    async Task<T?> TryAsync<T>(string kind, VolumeReply? target, IPoolRequest<T> request) where T : class
    {
        T? reply = null;
        try
        {
            reply = await pool.AskAsync(request);
            done.Add(kind);
        }
        catch (Refusal)
        {
            target = null;
        }
        after = await pool.AskAsync(new ListVolumesRequest());
        var others = before.Where(volume => VolumePart.IsTop(volume) && volume.Volume != target?.Volume);
        Assert.Subset(after.Select(Identity).ToHashSet(), others.Select(Identity).ToHashSet());
        Assert.True(reply is not null || Removed().Count == 0, $"a refused {kind} has deleted a volume");
        return reply;
    }

    static string Identity(VolumeReply volume) => $"{volume.Volume} {volume.Alias} {volume.Part} {volume.Disk} {volume.Protected}";

    HashSet<string> Removed() => [.. before.Select(volume => volume.Volume).Except(after.Select(volume => volume.Volume))];

    IEnumerable<VolumeReply> ChainOf(VolumeReply top)
    {
        for (var layer = top; layer is not null; layer = before.FirstOrDefault(volume => volume.Volume == layer.Parent))
        {
            yield return layer;
        }
    }

    CreateVolumeRequest Overlay(VolumeReply? parent)
    {
        var uuid = new byte[16];
        random.NextBytes(uuid);
        return new($"{new Guid(uuid)}", null, 64 << 20, "cow", NewName(), Parent: parent?.Volume);
    }

    string NewName() => $"name{++names}";

    VolumeReply? Pick(params string[] parts) => Pick(before.Where(volume => parts.Contains(volume.Part)).OrderBy(volume => volume.Alias));

    VolumeReply? Pick(IEnumerable<VolumeReply> volumes) => volumes.ToList() is [_, ..] all ? all[random.Next(all.Count)] : null;
}
