using System.Collections.Immutable;
using System.Text.Json.Nodes;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Saves;
using OvirtSpm.Guests.Store;
using OvirtSpm.Guests.Tests.Model;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;

namespace OvirtSpm.Guests.Tests;

public sealed class EarlierRecordTests
{
    [Fact]
    public async Task A_node_records_the_id_under_the_same_revision_so_that_the_guest_keeps_its_disk_when_names_are_swapped()
    {
        using var site = new GuestSite();
        var branch = await RegisterOnBranchAsync(site);
        var revision = site.Stored()!.Revision;

        site.Wait(35);
        site.World.Await(site.World.Spm.CallAsync(async node =>
        {
            await node.AskAsync(new VolumeChange.Rename("kept") { Volume = "trial" });
            return await node.AskAsync(new VolumeChange.Rename("trial") { Volume = "shop" });
        }));
        site.Start(site.World.Spm);

        Assert.Equal(branch, Assert.Single(site.Stored()!.RunDisks!));
        Assert.Equal(revision, site.Stored()!.Revision);
    }

    [Fact]
    public async Task A_conversion_that_is_done_is_repeated_after_a_restore()
    {
        using var site = new GuestSite();
        var progress = site.World.Spm.Attachments!.Host.Upgrades;
        progress.Complete(Upgrade.Records);

        await RegisterOnBranchAsync(site);

        Assert.False(progress.IsDone(Upgrade.Records));
        site.Wait(65);
        Assert.False(ImageReference.Of(DomainXml.Parse(site.Stored()!.Xml).Disks[0])!.IsBranchWithoutId);
        Assert.True(progress.IsDone(Upgrade.Records));
    }

    [Fact]
    public void A_node_records_the_time_of_a_snapshot_and_the_id_of_a_disk_that_a_guest_reads()
    {
        using var site = new GuestSite();
        var snapshot = $"{Guid.NewGuid()}";
        var top = site.World.Await(site.World.Spm.CallAsync(async node =>
        {
            await node.AskAsync(new CreateVolumeRequest(snapshot, $"{Guid.NewGuid()}", 1 << 20, "cow", "logs"));
            return await node.AskAsync(new VolumeChange.CreateSnapshot("monday") { Volume = "logs" });
        }));
        var reader = GuestSite.DiskXml("vdb", snapshot).Replace("<source ", "<readonly/><source alias='logs@monday' ")
            + GuestSite.DiskXml("vdc", top.Volume).Replace("<source ", "<readonly/><source ");
        var xml = GuestSite.Xml("", GuestSite.Disks[0]).Replace("</devices>", $"{reader}</devices>");
        var archive = new GuestArchive(DomainXml.Parse(xml), FirmwareState.Empty);
        site.Step(site.World.Spm, new Restore("vm", archive.Format()));
        Assert.DoesNotContain("@@", site.Stored()!.Xml);

        site.Wait(35);

        Assert.Contains("logs@monday@@", site.Stored()!.Xml);
        Assert.Equal(top.Image, $"{ImageReference.Of(DomainXml.Parse(site.Stored()!.Xml).Disks[2])?.Id}");
    }

    /// <remarks>The guest was saved at the time 50. The entry under the disk's id always has version 1 of the lower layer.</remarks>
    [Theory]
    [InlineData(20, 20, "top 2", "top 2", true)] // The disk is untouched.
    [InlineData(20, 20, "top 2", "top 3", false)] // It was written after the save.
    [InlineData(20, 20, null, "lower 1", true)] // The guest wrote nothing.
    [InlineData(50, 50, null, "lower 1", true)] // A snapshot followed the save.
    [InlineData(60, 60, "lower 2", "lower 2", true)] // The same, on a disk with a branch.
    [InlineData(60, 70, "lower 2", "lower 2", true)] // The disk was then reverted to that snapshot.
    [InlineData(20, 70, null, "lower 1", false)] // It was reverted to the content of an earlier run.
    [InlineData(20, 70, "lower 1", "lower 1", false)] // The same, if that run had a branch too.
    public async Task G7_a_guest_that_an_earlier_release_saved_resumes_only_on_the_content_of_its_last_run(
        long snapshotTime, long topCreated, string? volumeEntry, string content, bool resumes)
    {
        using var site = new GuestSite();
        await RegisterOnBranchAsync(site);
        var all = (await LunReader.ViewAsync(await PoolDomain.OpenAsync(site.World.Lun))).Volumes;
        var (top, lower) = (all.Single(one => one.Alias == "shop"), all.Single(one => one.Alias == "base"));
        top = top with { Slot = top.Slot! with { CreatedUnixSeconds = topCreated } };
        lower = lower with { Slot = lower.Slot!.AsSnapshot(snapshotTime) with { CreatedUnixSeconds = 10 } };
        Guid LayerOf(string entry) => entry[0] == 't' ? top.Uuid : lower.Uuid;
        string VersionOf(string entry) => $"1048576 {LayerOf(entry)} {entry[^1]}";
        var recorded = new Dictionary<Guid, string> { [top.Slot.Image] = VersionOf("lower 1") };
        if (volumeEntry is not null)
        {
            recorded[LayerOf(volumeEntry)] = VersionOf(volumeEntry);
        }

        var save = new EarlierSave(recorded.ToImmutableDictionary(), 50);

        Assert.Equal(resumes, save.HasLeft(top.Slot.Image, [top, lower], VersionOf(content)));
        Assert.False(save.HasLeft(top.Slot.Image, [lower], VersionOf("lower 1")));
    }

    [Fact]
    public void G7_a_node_drops_only_the_outdated_entries_of_an_earlier_release()
    {
        using var site = new GuestSite();
        var host = site.World.Source;
        host.Libvirt.Define(site.Render(host, DomainXml.Parse(GuestSite.Xml("", GuestSite.Disks[0]))));
        site.Step(host, new Register("vm"));
        site.Start(host);
        site.Stop(host);
        var file = $"{host.SavedFolder}/{GuestSite.Uuid}.json";
        var current = File.ReadAllText(file);
        var earlier = JsonNode.Parse(current)!.AsObject();
        Assert.True(earlier.Remove("HasDiskIds") && earlier.Remove("Tops"));
        Assert.Single(earlier["Disks"]!.AsObject());
        earlier["Disks"]![GuestSite.Disks[1]] = "the content of an earlier run";
        earlier["Disks"]![$"{Guid.AllBitsSet}"] = "the content of a disk that may return";
        File.WriteAllText(file, $"{earlier}");

        var converted = site.World.Await(host.CallAsync(async _ =>
        {
            var live = host.Attachments!.Host;
            live.Upgrades.Repeat(Upgrade.Saves);
            await new FormerSaves(live, TestVolumes.PoolDisks, new SavedGuests(live, host.SavedFolder)).ConvertAllAsync();
            return File.ReadAllText(file);
        }));

        var record = JsonNode.Parse(converted)!;
        Assert.Equal($"{Guid.AllBitsSet}", Assert.Single(record["Earlier"]!["Entries"]!.AsObject()).Key);
        record["Earlier"] = null;
        var tops = record["Tops"]!.AsObject();
        tops.Remove(Assert.Single(tops, top => $"{top.Value}" == GuestSite.Disks[1]).Key);
        Assert.Equal(current, record.ToJsonString());
    }

    [Theory]
    [InlineData(40, "shop")]
    [InlineData(50, "base")]
    public async Task G7_a_manual_overlay_counts_for_an_earlier_save_only_if_it_is_older(long created, string savedTop)
    {
        using var site = new GuestSite();
        await RegisterOnBranchAsync(site);
        var all = (await LunReader.ViewAsync(await PoolDomain.OpenAsync(site.World.Lun))).Volumes;
        var (overlay, parent) = (all.Single(one => one.Alias == "shop"), all.Single(one => one.Alias == "base"));
        overlay = overlay with { Slot = overlay.Slot! with { CreatedUnixSeconds = created } };
        var save = new EarlierSave(ImmutableDictionary<Guid, string>.Empty.Add(overlay.Slot.Image, "content"), 50);

        Assert.Equal(savedTop, save.DisksIn([overlay, parent]).FindDisk(overlay.Slot.Image)?.Alias);
    }

    /// <returns>The branch's id.</returns>
    static async Task<Guid> RegisterOnBranchAsync(GuestSite site)
    {
        var (lower, image, branch) = ($"{Guid.NewGuid()}", $"{Guid.NewGuid()}", Guid.NewGuid());
        site.World.Await(site.World.Spm.CallAsync(async node =>
        {
            await node.AskAsync(new CreateVolumeRequest(lower, image, 1 << 20, "cow", "base"));
            await node.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", "shop", Parent: lower));
            return await node.AskAsync(new CreateVolumeRequest($"{branch}", null, 0, "cow", "trial", Parent: lower));
        }));
        // The test's imager gives an overlay no qcow2 header, which an activation needs.
        var view = await LunReader.ViewAsync(await PoolDomain.OpenAsync(site.World.Lun));
        var start = view.Domain.Devices.Table(view.Group, view.Group.Find($"{branch}")!).FirstPiece(0, MarkingImager.Mark.Length);
        await start.Device.WriteAsync(start.DeviceOffsetBytes, MarkingImager.Mark);
        var xml = GuestSite.Xml("", image).Replace("<source ", "<source alias='trial' branch='yes' ", StringComparison.Ordinal);
        var archive = new GuestArchive(DomainXml.Parse(xml), FirmwareState.Empty);
        site.Step(site.World.Spm, new Restore("vm", archive.Format()));
        Assert.True(ImageReference.Of(DomainXml.Parse(site.Stored()!.Xml).Disks[0])!.IsBranchWithoutId);
        return branch;
    }
}
