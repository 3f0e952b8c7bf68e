using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;
using OvirtSpm.Guests.Tests.Model;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;

namespace OvirtSpm.Guests.Tests;

public sealed class EarlierRecordTests
{
    [Fact]
    public async Task A_guest_starts_on_a_branch_that_its_record_names_only_by_its_alias()
    {
        using var site = new GuestSite();
        var (lower, image, branch) = ($"{Guid.NewGuid()}", $"{Guid.NewGuid()}", Guid.NewGuid());
        site.World.Await(site.World.Spm.CallAsync(async node =>
        {
            await node.AskAsync(new CreateVolumeRequest(lower, image, 1 << 20, "cow", "db"));
            await node.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", null, Parent: lower));
            return await node.AskAsync(new CreateVolumeRequest($"{branch}", null, 0, "cow", "trial", Parent: lower));
        }));
        // The test's imager gives an overlay no qcow2 header, which an activation needs.
        var view = await LunReader.ViewAsync(await PoolDomain.OpenAsync(site.World.Lun));
        var start = view.Domain.Devices.Table(view.Group, view.Group.Find($"{branch}")!).FirstPiece(0, MarkingImager.Mark.Length);
        await start.Device.WriteAsync(start.DeviceOffsetBytes, MarkingImager.Mark);
        var xml = GuestSite.Xml("", image).Replace("<source ", "<source alias='trial' branch='yes' ", StringComparison.Ordinal);
        var archive = new GuestArchive(DomainXml.Parse(xml), FirmwareState.Empty);
        site.Step(site.World.Spm, new(DefinitionAction.Restore, "vm", Data: archive.Format()));
        Assert.True(PortableXml.IsBranchWithoutId(DomainXml.Parse(site.Stored()!.Xml).Disks[0]));

        site.Start(site.World.Spm);

        Assert.Equal(branch, Assert.Single(site.Stored()!.RunDisks!));
    }
}
