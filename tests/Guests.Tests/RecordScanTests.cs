using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Store;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.VolumeOps.Devices;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Guests.Tests;

/// <summary>H18: what a scan of all guests' records reads from a LUN, and that it misses no change.</summary>
public sealed class RecordScanTests
{
    BlockStoragePool pool = null!;
    TestTerm term = null!;
    LunGuestVolumes reader = null!;
    List<VolumeInfo> guests = [];

    [Fact]
    public async Task H18_a_guest_costs_two_requests()
    {
        var few = await CountRequestsAsync(guestCount: 3);
        var many = await CountRequestsAsync(guestCount: 30);

        Assert.Equal(few + 2 * 27, many);
    }

    [Fact]
    public async Task H18_a_scan_has_what_another_host_has_saved_wherever_it_falls_in_that_save()
    {
        await StartAsync(guestCount: 2);
        var (writer, slot) = (term.MapsOf(2), guests[0].Tags.Slot!.Value);
        Assert.Equal("first", await ScanRevisionAsync());

        await writer.SetAsync(slot, ActivationMode.Working, 1);
        Assert.Equal("first", await ScanRevisionAsync());
        await WriteAsync(guests[0], "second", sequence: 2);
        Assert.Equal("second", await ScanRevisionAsync());
        await writer.SetAsync(slot, ActivationMode.Inactive, 1);
        Assert.Equal("second", await ScanRevisionAsync());

        await writer.SetAsync(slot, ActivationMode.Working, 1);
        await WriteAsync(guests[0], "third", sequence: 3);
        await writer.SetAsync(slot, ActivationMode.Inactive, 1);
        Assert.Equal("third", await ScanRevisionAsync());
    }

    [Fact]
    public async Task A_scan_leaves_out_a_guest_that_was_unregistered_after_the_volumes_were_listed()
    {
        await StartAsync(guestCount: 2);
        Assert.Equal(2, (await reader.ScanAsync(guests)).Count);

        await pool.AskAsync(new GuestVolumeRequest(guests[0].Uuid, guests[0].Slot.Guest()!.Value, Name: null));

        Assert.Equal([guests[1].Uuid], (await reader.ScanAsync(guests)).Keys);
    }

    async Task<string> ScanRevisionAsync() => (await reader.ScanAsync(guests))[guests[0].Uuid].Revision;

    async Task<int> CountRequestsAsync(int guestCount)
    {
        var lun = await StartAsync(guestCount);
        var requests = 0;
        lun.BeforeRead = _ => requests++;
        Assert.Equal(guestCount, (await reader.ScanAsync(guests)).Count);
        return requests;
    }

    /// <returns>The LUN as the reading host has opened it.</returns>
    async Task<MemoryLun> StartAsync(int guestCount)
    {
        (pool, term, _) = await TestPool.LeadAsync(await TestDomain.LunAsync(TestDomain.Uuid, 4 << 20));
        for (var number = 1; number <= guestCount; number++)
        {
            var uuid = new Guid(number, 0, 0, new byte[8]);
            await pool.AskAsync(new GuestVolumeRequest(uuid, uuid, $"vm{number}"));
        }
        var lun = term.Lun.OpenAgain();
        var domain = await PoolDomain.OpenAsync(lun);
        guests = [.. DefinitionStore.In((await LunReader.ViewAsync(domain)).Volumes)];
        await Task.WhenAll(guests.Select(guest => WriteAsync(guest, "first", sequence: 1)));
        reader = new LunGuestVolumes(domain, null!, new ActivationMaps(domain, 3, TestDomain.ThisMachine), TimeProvider.System);
        return lun;
    }

    Task WriteAsync(VolumeInfo guest, string revision, long sequence)
    {
        var group = term.Term.Volumes.Group;
        var record = new GuestRecord($"<domain>{new string(' ', 8000)}</domain>", revision) { Sequence = sequence };
        return record.WriteAsync(term.Domain.Devices.Table(group, group.Find(guest.Name)!));
    }
}
