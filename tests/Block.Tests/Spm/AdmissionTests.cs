using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.Formats.Journal;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Live;

namespace OvirtSpm.Block.Tests.Spm;

/// <summary>Random requests, among them repeated and bad ones, against a few disks whose names are reused.</summary>
public sealed class AdmissionTests : IAsyncLifetime
{
    const int Steps = 80, GuestHost = 2;
    const long Mib = 1 << 20;
    const string Payroll = "db01c3a2-7f10-4b6e-9c55-2e8a41d0f7b1";

    static readonly string[] names = ["a", "b", "c"], snapshots = ["monday", "nightly"];
    static readonly string[] badTexts = ["x\u001b[0m", "x\uffff", "two\nlines", "..", " x"];

    BlockStoragePool pool = null!;
    TestTerm term = null!;
    ulong lastId;

    public async ValueTask InitializeAsync() => (pool, term, _) = await TestPool.LeadAsync();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_remembered_request_id_changes_nothing_again_whichever_executor_or_SPM_ran_it(int seed)
    {
        var random = new Random(seed);
        List<ITaskRequest> done = [];
        for (var step = 0; step < Steps; step++)
        {
            var request = RandomChange(random).WithId(NewId());
            var isLive = request is VolumeChange.CreateSnapshot && random.Next(2) == 0;
            if (await RefusalOfAsync(isLive ? SnapshotLiveAsync((VolumeChange.CreateSnapshot)request) : request.AskAsync(pool)) is null)
            {
                done.Add(request);
            }
            if (random.Next(20) == 0)
            {
                await HandOverAsync();
            }
            if (done is [])
            {
                continue;
            }
            var (earlier, before) = (done[random.Next(done.Count)], await StateAsync());
            Assert.True(await RefusalOfAsync(earlier.AskAsync(pool)) is null or { Code: RefusalCode.NotFound }, $"{earlier}");
            var other = new DeleteVolumeRequest(earlier.Volume == "a" ? "b" : "a", earlier.Request, Discard: true);
            Assert.Contains("another request", (await RefusalOfAsync(pool.AskAsync(other)))?.Message);
            Assert.Equal(before, await StateAsync());
        }
        Assert.True(done.Count > Steps / 4, $"only {done.Count} requests took effect");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public async Task A_refused_request_changes_no_disk_and_no_request_takes_a_protected_disk_or_grows_a_template(int seed)
    {
        var random = new Random(seed);
        HashSet<string?> reasons = [];
        for (var step = 0; step < 2 * Steps; step++)
        {
            var request = random.Next(2) == 0 ? RandomChange(random) : RandomRisk(random);
            var before = await pool.AskAsync(new ListVolumesRequest());
            var refusal = await RefusalOfAsync(request.AskAsync(pool));
            var after = await pool.AskAsync(new ListVolumesRequest());
            if (refusal is not null)
            {
                reasons.Add(refusal.Reason);
                Assert.Equal(TextOf(before), TextOf(after));
            }
            foreach (var disk in before.Where(one => one.Protected == true && request is not VolumeChange.Protect))
            {
                Assert.Contains(after, one => one is { Protected: true, State: "ready" } && (one.Disk, one.Part) == (disk.Disk, disk.Part));
            }
            var templates = before.Where(one => one.Role == "template").ToDictionary(one => one.Volume, one => one.VirtualSizeBytes);
            Assert.All(after, one => Assert.Equal(templates.GetValueOrDefault(one.Volume, one.VirtualSizeBytes), one.VirtualSizeBytes));
            Assert.DoesNotContain(after, one => badTexts.Contains(one.Alias));
            Assert.All(names, name => Assert.InRange(after.Count(one => one.Alias == name), 0, 1));
        }
        Assert.Superset(new HashSet<string?> { "PROTECTED", "ALIAS_IN_USE" }, reasons);
    }

    [Fact]
    public async Task A_raw_template_cannot_be_extended()
    {
        await pool.AskAsync(Creation("base") with { Format = "raw" });
        await pool.AskAsync(new VolumeChange.MakeTemplate { Volume = "base" });

        var refusal = await RefusalOfAsync(pool.AskAsync(new ExtendVolumeRequest(256 * Mib, null, null, null) { Volume = "base" }));
        Assert.Equal("VDI_IS_TEMPLATE", refusal?.Reason);
    }

    /// Version 1.1.0 allowed an overlay on a protected volume.
    [Fact]
    public async Task A_protected_parent_protects_its_overlay_until_the_disk_is_unprotected()
    {
        await pool.AskAsync(Creation("db"));
        await pool.AskAsync(new VolumeChange.Protect { Volume = "db" });
        await term.Creation.CreateAsync(Creation("db-today") with { Parent = "db" });

        Assert.Equal("PROTECTED", (await RefusalOfAsync(pool.AskAsync(new DeleteVolumeRequest("db-today"))))?.Reason);
        await pool.AskAsync(new VolumeChange.Protect(On: false) { Volume = "db-today" });
        await pool.AskAsync(new DeleteVolumeRequest("db-today"));
    }

    [Fact]
    public async Task A_former_name_is_never_a_prefix_and_a_change_needs_a_prefix_of_eight_digits()
    {
        await pool.AskAsync(Creation("payroll") with { Volume = Payroll });
        await pool.AskAsync(Creation("db01"));
        var deletion = new DeleteVolumeRequest("db01", NewId());
        var deleted = await pool.AskAsync(deletion);
        await HandOverAsync();

        Assert.Equal(deleted.Volume, (await pool.AskAsync(deletion)).Volume);
        Assert.Equal(deleted.Volume, (await pool.AskAsync(deletion with { Volume = $"{Guid.NewGuid()}" })).Volume);
        Assert.Equal(RefusalCode.NotFound, (await RefusalOfAsync(pool.AskAsync(new DeleteVolumeRequest("db01"))))?.Code);
        Assert.Equal(RefusalCode.Invalid, (await RefusalOfAsync(pool.AskAsync(new VolumeChange.Rename("x") { Volume = "db01c" })))?.Code);
        Assert.Equal(RefusalCode.Invalid, (await RefusalOfAsync(pool.AskAsync(new DeleteVolumeRequest("db01c"))))?.Code);
        Assert.Equal(Payroll, (await pool.AskAsync(new DeleteVolumeRequest(Payroll[..8]))).Volume);
    }

    [Fact]
    public async Task A_short_prefix_is_accepted_for_a_source_that_does_not_change()
    {
        await pool.AskAsync(Creation("payroll") with { Volume = Payroll });

        await pool.AskAsync(Creation("copy") with { Source = "db01" });
        Assert.Equal(RefusalCode.Invalid, (await RefusalOfAsync(pool.AskAsync(Creation("overlay") with { Parent = "db01" })))?.Code);
        await pool.AskAsync(new VolumeChange.MakeTemplate { Volume = Payroll });
        await pool.AskAsync(Creation("overlay") with { Parent = "db01" });
    }

    [Fact]
    public async Task The_name_of_a_parent_that_is_deleted_with_its_overlay_is_never_a_prefix()
    {
        await pool.AskAsync(Creation("payroll") with { Volume = Payroll });
        await pool.AskAsync(Creation("db01"));
        await pool.AskAsync(Creation("today") with { Parent = "db01" });
        await pool.AskAsync(new DeleteVolumeRequest("today", WithSnapshots: true));

        Assert.Equal(RefusalCode.NotFound, (await RefusalOfAsync(pool.AskAsync(new DeleteVolumeRequest("db01"))))?.Code);
    }

    [Fact]
    public async Task A_disk_request_is_recognized_by_its_digest_after_its_step_or_its_sequence_has_run()
    {
        var (single, sequence) = (new RememberRequest(NewId(), Guid.NewGuid()), new RememberRequest(NewId(), Guid.NewGuid()));
        Assert.Null((await pool.AskAsync(single)).Volume);
        Assert.Null((await pool.AskAsync(sequence)).Volume);
        var disk = await pool.AskAsync(Creation("db") with { Request = single.Request });
        await pool.AskAsync(sequence with { Volume = Guid.Parse(disk.Volume) });
        await HandOverAsync();

        foreach (var asked in new[] { single, sequence })
        {
            Assert.Equal("db", (await pool.AskAsync(asked)).Result?.Alias);
            Assert.Equal(RefusalCode.Invalid, (await RefusalOfAsync(pool.AskAsync(asked with { Digest = Guid.NewGuid() })))?.Code);
        }
    }

    static CreateVolumeRequest Creation(string name) => new($"{Guid.NewGuid()}", null, 8 * Mib, "cow", name, Unique: true);

    static ITaskRequest RandomChange(Random random)
    {
        var (disk, other, snapshot) = (names[random.Next(3)], names[random.Next(3)], snapshots[random.Next(2)]);
        return random.Next(10) switch
        {
            0 or 1 => Creation(disk),
            2 => new DeleteVolumeRequest(disk, WithSnapshots: true),
            3 or 4 => new VolumeChange.CreateSnapshot(snapshot) { Volume = disk },
            5 => new VolumeChange.DeleteSnapshot(snapshot) { Volume = disk },
            6 => new VolumeChange.Revert(snapshot) { Volume = disk },
            7 => new VolumeChange.Resize(random.Next(8, 64) * Mib) { Volume = disk },
            8 => new VolumeChange.Rename(other, Unique: true) { Volume = disk },
            _ => new VolumeChange.Protect(On: random.Next(2) == 0) { Volume = disk },
        };
    }

    static ITaskRequest RandomRisk(Random random)
    {
        var (disk, other, text) = (names[random.Next(3)], names[random.Next(3)], badTexts[random.Next(badTexts.Length)]);
        return random.Next(8) switch
        {
            0 => Creation(other) with { Parent = disk, VirtualSizeBytes = 0 },
            1 => new VolumeChange.MakeTemplate { Volume = disk },
            2 => new VolumeChange.Set(JsonSerializer.Serialize(new { DiskAlias = text })) { Volume = disk },
            3 => new VolumeChange.Set(DiskAlias.Describe(disk)) { Volume = disk },
            4 => new VolumeChange.Rename(text) { Volume = disk },
            5 => Creation(text),
            6 => new VolumeChange.Protect { Volume = disk },
            _ => new DeleteVolumeRequest(disk),
        };
    }

    static async Task<Refusal?> RefusalOfAsync(Task request)
    {
        try
        {
            await request;
            return null;
        }
        catch (Refusal refusal)
        {
            return refusal;
        }
    }

    static string TextOf(IReadOnlyList<VolumeReply> volumes) => JsonSerializer.Serialize(volumes, WireJson.Options);

    async Task<string> StateAsync() => TextOf(await pool.AskAsync(new ListVolumesRequest()));

    string NewId() => $"{new RequestId(0, Guid.Parse(Payroll), ++lastId)}";

    async Task HandOverAsync()
    {
        await term.EndAsync();
        (pool, term, _) = TestPool.Serve(await TestDomain.LeadAsync(term.Lun, epoch: term.Term.Fence.Epoch + 2));
    }

    /// <summary>Takes the snapshot with the steps that the node of a running guest sends.</summary>
    async Task SnapshotLiveAsync(VolumeChange.CreateSnapshot asked)
    {
        var (top, operation) = (term.Work.Find(asked.Volume), RequestId.OperationOf(RequestId.UuidOf(asked.Request!)));
        var (task, map) = (LiveMark.TaskOf(GuestHost, operation), term.MapsOf(GuestHost));
        await pool.AskAsync(new RememberRequest(asked.Request!, Guid.NewGuid()));
        await map.SetAsync(top.Tags.Slot!.Value, ActivationMode.ReadWrite, 1);
        try
        {
            await pool.AskAsync(new LiveStep.Overlays(asked.Snapshot, [new NewLayer(top.Uuid, Guid.NewGuid(), 0)]) { Task = task });
            await new DecisionStore(term.Domain).ChangeAsync(GuestHost, 1, _ => [operation], mayBeLost: true);
        }
        finally
        {
            await map.SetAsync(top.Tags.Slot!.Value, ActivationMode.Inactive, 1);
        }
        await pool.AskAsync(new LiveStep.End(LiveEnding.Settled) { Task = task });

        var repeated = new LiveStep.Overlays("again", [new NewLayer(top.Uuid, Guid.NewGuid(), 0)]) { Task = task };
        var refused = await Assert.ThrowsAsync<Refusal>(() => pool.AskAsync(repeated));
        Assert.Contains("already taken effect", refused.Message, StringComparison.Ordinal);
    }
}
