namespace OvirtSpm.Guests.Tests;

/// <summary>G2: wherever a live task is interrupted, the pool and QEMU agree on the chain afterwards, and no write is lost.</summary>
[Trait("sweep", "sim")]
public sealed class LiveTaskCrashTests
{
    static readonly GuestWork Snapshot = new GuestWork.Snapshot("s1", Quiesce: "off");

    const long ExtentBytes = 128L << 20;

    public static TheoryData<string> Victims => ["node", "SPM", "QEMU"];

    [Theory, MemberData(nameof(Victims)), InlineData("node and LUN")]
    public void A_snapshot_survives_a_crash_at_each_step(string victim) => Run(victim, [], Snapshot, chain => chain.Count == 2);

    [Theory, MemberData(nameof(Victims)), InlineData("node and LUN")]
    public void A_merge_survives_a_crash_at_each_step(string victim) =>
        Run(victim, [Snapshot], new GuestWork.Merge("s1"), chain => chain.Count == 1);

    [Theory, MemberData(nameof(Victims))]
    public void A_resize_survives_a_crash_at_each_step(string victim) =>
        Run(victim, [], new GuestWork.Resize(2L << 30), chain => chain[0].VirtualSizeBytes == 2L << 30);

    static void Run(string victim, GuestWork[] before, GuestWork work, Func<List<VolumeReply>, bool> isDone) =>
        GuestWorld.ForEachStep((world, step) =>
        {
            world.Await(world.Source.CallAsync(node => node.ActivateAsync("db", readOnly: false)));
            // Headroom, which a snapshot has to return (R51).
            var headroom = new ExtendVolumeRequest(4 * ExtentBytes, null, null, null) { Volume = "db" };
            world.Await(world.Source.CallAsync(node => node.AskAsync(headroom)));
            var qemu = world.Source.StartQemu("running");
            foreach (var next in before.Append(work))
            {
                world.Await(world.Source.CallAsync(node => node.GuestTasks!.BeginAsync(next with { Disks = ["db"] })));
                if (next == work)
                {
                    world.CrashAt(step, victim switch
                    {
                        "node" => world.Source.KillNode,
                        "node and LUN" => world.Source.KillNodeDuringOutage,
                        "SPM" => world.Spm.KillNode,
                        _ => qemu.Kill,
                    });
                }
                world.Settle();
            }

            var chain = world.AssertDiskIsIntact();
            var tasks = world.Await(world.Source.CallAsync(node => Task.FromResult(node.GuestTasks!.List())));
            Assert.Equal(tasks[^1].State == "done", isDone(chain));
            Assert.True(world.HasCrashed || isDone(chain));
            Assert.All(chain.Skip(1), snapshot => Assert.Equal(ExtentBytes, snapshot.AllocatedBytes));
            Assert.All(world.Source.Active, active =>
                Assert.InRange(active.AllocatedBytes, 1, chain.Single(volume => volume.Volume == active.Volume).AllocatedBytes));
            if (work == Snapshot && !world.HasCrashed)
            {
                Assert.Equal(4 * ExtentBytes, chain[0].AllocatedBytes);
            }
            if (victim != "QEMU" || !world.HasCrashed)
            {
                Assert.Equal(("running", chain[0].VirtualSizeBytes), (qemu.Status, qemu.Images.SizeBytes));
                Assert.Equal(chain.Select(volume => volume.Volume), qemu.Images.Volumes);
                Assert.Equal(chain.Count, qemu.Images.Sockets.Count);
                Assert.Equal(chain[0].Volume, Assert.Single(world.Source.Active, volume => !volume.ReadOnly).Volume);
            }
        });
}
