using OvirtSpm.Node.Mesh;

namespace OvirtSpm.SpmNode.Tests.Mesh;

public class MeshStepTests
{
    static readonly HostGeneration self = new(1, 4);
    static readonly Peer other = new(new HostGeneration(2, 7), "10.0.0.2", 8400);
    static readonly MeshState outside = new(self, null, null, MeshPlace.Outside, null, HasFounded: false, null);

    [Fact]
    public void Only_the_holder_of_the_SPM_lease_founds()
    {
        Assert.IsType<MeshStep.Stay>(MeshStep.Next(outside));
        Assert.IsType<MeshStep.Found>(MeshStep.Next(outside with { Spm = self }));
        Assert.IsType<MeshStep.Stay>(MeshStep.Next(outside with { Spm = self, HasFounded = true }));
        Assert.Equal(new MeshStep.Join(other), MeshStep.Next(outside with { Spm = other.HostGeneration, SpmPeer = other }));
        // A former life of this host holds the lease: it founds nothing.
        Assert.IsType<MeshStep.Stay>(MeshStep.Next(outside with { Spm = self with { Generation = 3 } }));
    }

    [Fact]
    public void An_SPM_is_asked_once_at_each_of_its_addresses()
    {
        var asked = outside with { Spm = other.HostGeneration, SpmPeer = other, Asked = other };
        Assert.IsType<MeshStep.Stay>(MeshStep.Next(asked));
        var moved = other with { Port = 9 };
        Assert.Equal(new MeshStep.Join(moved), MeshStep.Next(asked with { SpmPeer = moved }));
    }

    [Fact]
    public void Who_was_taken_off_or_stays_behind_in_another_mesh_begins_anew()
    {
        Assert.IsType<MeshStep.Restart>(MeshStep.Next(outside with { Place = MeshPlace.Removed }));
        var inside = outside with { Place = MeshPlace.Inside, Spm = other.HostGeneration, SpmPeer = other };
        Assert.IsType<MeshStep.Stay>(MeshStep.Next(inside));
        Assert.IsType<MeshStep.Stay>(MeshStep.Next(inside with { Stray = ("", MeshStep.StrayTimeout - TimeSpan.FromTicks(1)) }));
        Assert.IsType<MeshStep.Restart>(MeshStep.Next(inside with { Stray = ("", MeshStep.StrayTimeout) }));
    }

    [Fact]
    public void A_host_outside_the_core_joins_no_mesh_but_founds_one_as_the_SPM()
    {
        var beyond = outside with { IsInCore = false };
        Assert.IsType<MeshStep.Stay>(MeshStep.Next(beyond with { Spm = other.HostGeneration, SpmPeer = other }));
        Assert.IsType<MeshStep.Found>(MeshStep.Next(beyond with { Spm = self }));
    }

    /// Random leases, deaths and cut links, one host after the other: never two founders under one lease, and one mesh when all of it is over.
    [Fact]
    public void After_the_last_change_there_is_one_mesh() => Assert.All(Enumerable.Range(0, 300), seed =>
    {
        var random = new Random(seed);
        var hosts = Enumerable.Range(1, random.Next(2, 8)).Select(id => new Host { HostGeneration = new HostGeneration(id, 1) }).ToList();
        HostGeneration? spm = null;
        var founders = new HashSet<HostGeneration>();
        for (var second = 0; second < 120; second++)
        {
            var isCalm = second >= 80;
            if (!isCalm && random.Next(8) == 0)
            {
                spm = random.Next(4) == 0 ? null : hosts[random.Next(hosts.Count)].HostGeneration;
                founders.Clear();
            }
            if (!isCalm && random.Next(10) == 0)
            {
                var died = hosts[random.Next(hosts.Count)];
                if (spm == died.HostGeneration)
                {
                    spm = null;
                    founders.Clear();
                }
                died.BeginAnew(died.HostGeneration with { Generation = died.HostGeneration.Generation + 1 });
            }
            spm ??= isCalm ? hosts[0].HostGeneration : null;
            foreach (var host in hosts.Where(_ => isCalm || random.Next(3) > 0))
            {
                host.Step(second, spm, hosts, isCalm || random.Next(4) > 0, founders);
            }
        }
        Assert.Single(hosts.Select(host => host.Mesh).Distinct());
        Assert.NotNull(hosts[0].Mesh);
    });

    /// A mesh is known by a number; who asks its SPM to be let in is in the SPM's when the link holds.
    sealed class Host
    {
        static int meshes;
        Peer? asked;
        bool hasFounded;
        int? strayedSince;

        public HostGeneration HostGeneration { get; set; }

        public int? Mesh { get; private set; }

        Peer Peer => new(HostGeneration, "h", HostGeneration.Host);

        public void BeginAnew(HostGeneration life) =>
            (HostGeneration, Mesh, asked, hasFounded, strayedSince) = (life, null, null, false, null);

        public void Step(int second, HostGeneration? spm, List<Host> all, bool linkHolds, HashSet<HostGeneration> founders)
        {
            var leader = all.Find(host => host.HostGeneration == spm);
            strayedSince = Mesh is not null && leader is not null && leader.Mesh != Mesh ? strayedSince ?? second : null;
            switch (MeshStep.Next(new MeshState(
                HostGeneration, spm, leader is null || leader == this ? null : leader.Peer,
                Mesh is null ? MeshPlace.Outside : MeshPlace.Inside, asked, hasFounded,
                strayedSince is { } since ? ("", TimeSpan.FromSeconds(second - since)) : null)))
            {
                case MeshStep.Found:
                    Assert.True(founders.Count == 0 || founders.SetEquals([HostGeneration]), "two founders under one lease");
                    founders.Add(HostGeneration);
                    (hasFounded, Mesh) = (true, Interlocked.Increment(ref meshes));
                    break;
                case MeshStep.Join(var there):
                    asked = there;
                    break;
                case MeshStep.Restart:
                    BeginAnew(HostGeneration);
                    break;
            }
            // Akka goes on asking by itself.
            if (Mesh is null && linkHolds && all.Find(host => host.Peer == asked) is { Mesh: { } mesh })
            {
                Mesh = mesh;
            }
        }
    }
}
