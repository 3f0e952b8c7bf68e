using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Node.Mesh;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Mesh;

/// <summary>Two hosts of one pool that know each other through the LUN alone.</summary>
public class MemberDirectoryTests
{
    static readonly string key = new('A', 64);
    readonly ManualClock clock = new();

    [Fact]
    public async Task A_host_is_found_by_its_life_its_address_and_its_key()
    {
        var lun = await TestDomain.LunAsync();
        var (reader, writer) = (await JoinAsync(lun, 1), await JoinAsync(lun, 2));
        await writer.Directory.PublishAsync(key, "127.0.0.1", 8400, 1);
        Assert.True(reader.Directory.Knows(key));
        Assert.False(reader.Directory.Knows(new string('B', 64)));

        await reader.Member.RefreshRecordsAsync();
        var life = writer.Directory.Self!.Value;
        Assert.Equal(new Peer(life, "127.0.0.1", 8400), reader.Directory.Find(life));
        Assert.Equal(reader.Directory.Find(life), reader.Directory.At("http://h2:1"));
        // R28: what an earlier life said is another machine's address by now.
        Assert.Null(reader.Directory.Find(life with { Generation = life.Generation + 1 }));
    }

    [Fact]
    public async Task The_place_of_a_host_counts_only_the_lower_host_ids_that_have_a_member_record()
    {
        var lun = await TestDomain.LunAsync();
        List<MemberDirectory> directories = [];
        foreach (var id in (int[])[3, 10, 11, 12, 40, 41])
        {
            directories.Add((await JoinAsync(lun, id)).Directory);
            await directories[^1].PublishAsync(key, "127.0.0.1", 8400 + id, reached: 0);
            await directories[^1].RefreshAsync();
        }
        Assert.Equal([0, 1, 2, 3, 4, 5], directories.Select(directory => directory.Place));
    }

    [Fact]
    public async Task Another_machines_loopback_address_leads_nowhere()
    {
        var lun = await TestDomain.LunAsync();
        var (reader, writer) = (await JoinAsync(lun, 1), await JoinAsync(lun, 2, machine: Guid.NewGuid()));
        await writer.Directory.PublishAsync(key, "127.0.0.1", 8400, 1);
        await reader.Directory.RefreshAsync();
        Assert.True(reader.Directory.Knows(key));
        Assert.Null(reader.Directory.Find(writer.Directory.Self!.Value));
    }

    [Fact]
    public async Task Garbage_in_a_hosts_place_makes_it_unknown_and_hides_nobody_else()
    {
        var lun = await TestDomain.LunAsync();
        var (reader, writer) = (await JoinAsync(lun, 1), await JoinAsync(lun, 2));
        await writer.Directory.PublishAsync(key, "127.0.0.1", 8400, 1);
        var domain = await PoolDomain.OpenAsync(lun);
        var garbage = new byte[lun.SectorSize];
        new Random(1).NextBytes(garbage);
        await domain.Spm.WriteAsync(domain.Layout.MemberRecordOffsetBytes(1, 0), garbage);
        await domain.Spm.WriteAsync(domain.Layout.MemberRecordOffsetBytes(3, 1), garbage);
        await reader.Directory.RefreshAsync();
        Assert.True(reader.Directory.Knows(key));

        // Its next record takes the place of the garbage.
        await reader.Directory.PublishAsync(new string('C', 64), "127.0.0.1", 8401, 0);
        Assert.True(writer.Directory.Knows(new string('C', 64)));
    }

    async Task<(Membership Member, MemberDirectory Directory)> JoinAsync(MemoryLun lun, int host, Guid? machine = null)
    {
        var domain = await PoolDomain.OpenAsync(lun);
        var member = await clock.JoinAsync(domain, new HostIdentity(host, $"h{host}", $"/{host}", machine ?? TestDomain.ThisMachine.MachineId, TestDomain.ThisMachine.BootId, $"http://h{host}:1", "test"));
        return (member, new MemberDirectory(domain, member, () => null, clock));
    }
}
