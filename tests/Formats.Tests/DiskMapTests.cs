using OvirtSpm.Formats.Volume;

namespace OvirtSpm.Formats.Tests;

/// <summary>R52: the disks of any list of volumes, including those that earlier releases or damage have left.</summary>
public sealed class DiskMapTests
{
    static readonly Guid Image = Id(1000);

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 8)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Parts_and_ids_do_not_depend_on_the_order_even_with_cycles_and_missing_parents(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 300; round++)
        {
            var volumes = RandomGraph(random);
            var expected = Describe(volumes);
            random.Shuffle(volumes);
            Assert.Equal(expected, Describe(volumes));
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void An_id_resolves_to_one_top_at_most_and_never_to_a_retired_chain(int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 300; round++)
        {
            var volumes = RandomGraph(random);
            var disks = DiskMap.Of(volumes);
            foreach (var id in volumes.Select(volume => volume.Uuid).Append(Image))
            {
                var found = disks.FindDisk(id);
                Assert.True(found is null || disks.PartOf(found) == DiskPart.Top && disks.IdOf(found) == id);
            }
            Assert.All(volumes.Where(volume => disks.PartOf(volume) == DiskPart.Retired), volume => Assert.Null(disks.IdOf(volume)));
        }
    }

    [Fact]
    public void Of_unlabeled_branches_the_one_that_the_snapshot_is_named_after_has_the_image_uuid()
    {
        VolumeInfo[] volumes = [Layer(1, 0, "db@monday"), Layer(2, 1, "trial@x"), Layer(3, 2, "trial"), Layer(4, 1, "db")];
        var disks = DiskMap.Of(volumes);

        Assert.Equal([Image, Id(3), Id(3), Image], volumes.Select(disks.IdOf));
        Assert.Equal([volumes[2]], disks.UnlabeledBeside(volumes[3]));
        Assert.Equal(volumes[3], disks.FindAddress(Id(4)));
    }

    [Fact]
    public void An_image_whose_original_disk_is_gone_has_no_owner()
    {
        VolumeInfo[] volumes = [Layer(1, 0, "db@monday"), Layer(2, 1, "one"), Layer(3, 1, "two")];
        var disks = DiskMap.Of(volumes);

        Assert.Equal([null, Id(2), Id(3)], volumes.Select(disks.IdOf));
        Assert.IsType<VolumeResolution.Ambiguous>(VolumeReference.Resolve($"{Image}", volumes));
    }

    [Fact]
    public void A_branch_and_its_first_snapshot_have_different_addresses()
    {
        VolumeInfo[] volumes = [Layer(1, 0, "db@monday"), Layer(2, 1, "trial@x"), Layer(3, 2, "trial", disk: Id(2))];
        var disks = DiskMap.Of(volumes);

        Assert.Equal(volumes, volumes.Select(volume => disks.FindAddress(disks.AddressOf(volume))));
        Assert.Null(disks.FindDisk(Image));
    }

    [Fact]
    public void Replaced_content_leads_to_the_disk_but_a_deleted_branch_does_not()
    {
        VolumeInfo[] volumes = [Layer(1, 0, "old@replaced-1"), Layer(2, 1, "trial@x"), Layer(3, 0, "renamed")];
        var disks = DiskMap.Of(volumes);

        Assert.Equal([DiskPart.Retired, DiskPart.Retired, DiskPart.Top], volumes.Select(disks.PartOf));
        Assert.Equal([volumes[2], null, volumes[2]], volumes.Select(disks.TopOf));
    }

    [Fact]
    public void The_id_of_a_deleted_disk_does_not_lead_to_a_volume_with_the_uuid_of_its_image()
    {
        var snapshot = Layer(1000, 0, "db@monday");
        var left = DiskMap.Of([snapshot, Layer(2, 1000, "trial", Id(2))]);

        Assert.Null(left.FindAddress(Image));
        Assert.Equal(snapshot, left.FindAddress(left.AddressOf(snapshot)));
        Assert.Null(DiskMap.Of([Layer(1000, 0, "trial", Id(2))]).FindAddress(Image));
    }

    static Guid Id(int number) => number == 0 ? Guid.Empty : new(number, 0, 0, new byte[8]);

    /// <param name="alias">An alias with '@' makes the layer a snapshot.</param>
    static VolumeInfo Layer(int number, int parent, string? alias, Guid? disk = null)
    {
        var slot = VolumeSlotTests.Golden with
        {
            Image = Image, Parent = Id(parent), Role = VolumeRole.Leaf, Description = alias is null ? "" : DiskAlias.Describe(alias),
        };
        slot = alias?.Contains('@', StringComparison.Ordinal) == true ? slot.AsSnapshot(1) : slot;
        return new($"{Id(number)}", Id(number), 0, VolumeTags.Finished(Image, Id(parent), number), slot.WithDiskId(disk), []);
    }

    static VolumeInfo[] RandomGraph(Random random)
    {
        string?[] aliases = [null, "db", "trial", "db@a", "db@b", "trial@a", "db@replaced-1"];
        var count = random.Next(1, 9);
        return [.. Enumerable.Range(1, count).Select(number =>
        {
            var disk = random.Next(4) == 0 ? Id(random.Next(1, count + 1)) : (Guid?)null;
            var layer = Layer(number, random.Next(count + 2), aliases[random.Next(aliases.Length)], disk);
            return random.Next(12) switch
            {
                0 => layer with { Slot = null },
                1 => layer with { Tags = VolumeTags.Created, Slot = null },
                2 => layer with { Slot = new LiveMark(LiveKind.Spare, 0, 1).On(layer.Slot!) },
                3 => layer with { Slot = new LiveMark(LiveKind.Revert, 0, 1, $"{Id(random.Next(1, count + 1))}").On(layer.Slot!) },
                4 => layer with { Tags = layer.Tags with { MovedFrom = Image } },
                _ => layer,
            };
        })];
    }

    static List<string> Describe(VolumeInfo[] volumes)
    {
        var disks = DiskMap.Of(volumes);
        return [.. volumes.Select(one => $"{one.Name} {disks.PartOf(one)} {disks.IdOf(one)} {disks.AddressOf(one)}").Order()];
    }
}
