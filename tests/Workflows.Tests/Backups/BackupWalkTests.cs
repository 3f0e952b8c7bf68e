using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Random backups, prunes and restores, some of them killed, while the guests start, write and stop.</summary>
public sealed class BackupWalkTests : IAsyncLifetime
{
    const int Steps = 25;

    /// <summary>The archives that pruning must never delete.</summary>
    readonly HashSet<string> manual = [];

    /// <summary>The archives of backups that covered a whole guest, and whether the guest ran at that time.</summary>
    readonly Dictionary<string, bool> whole = [];

    BackupWorld world = null!;
    Random random = null!;

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, Sweep.Seeds(sample: 1, whole: 4))];

    public async ValueTask InitializeAsync() => world = await BackupWorld.StartAsync();

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("sweep", "workflows")]
    public async Task H13_and_H14_hold(int seed)
    {
        random = new Random(seed);
        ModelGuest[] guests = [await world.AddGuestAsync("a", 0, 0, 1), await world.AddGuestAsync("b", 1, 0)];
        await world.BackUpAsync(world.Nightly("first"));
        for (var step = 0; step < Steps; step++)
        {
            var guest = guests[random.Next(guests.Length)];
            await StepAsync($"step{step}", guest);

            // Nothing but spm has touched the directory, so every archive is complete, and each guest has one.
            var broken = (await world.Inspect().GuestsAsync(readsData: false)).Find(archive => archive.Problem is not null);
            Assert.True(broken is null, $"H14: {broken?.File}: {broken?.Problem}");
            await world.VerifyAsync();
            Assert.Subset(world.Catalog.ArchiveFiles.ToHashSet(), manual);
            Assert.Equal(["a", "b"], ArchiveFolder.In(world.Catalog).Select(archive => archive.Name).Distinct().Order());
        }
        foreach (var archive in ArchiveFolder.In(world.Catalog))
        {
            await RestoreAsync(archive);
        }
    }

    async Task StepAsync(string checkpoint, ModelGuest guest)
    {
        var automatic = world.Nightly(checkpoint) with { Keep = random.Next(1, 3), FullEvery = random.Next(1, 4) };
        var disk = random.Next(guest.Disks.Count);
        var domain = Array.IndexOf(world.Nodes, (await world.TopsAsync())[guest.Disks.Values.ElementAt(disk)].Node);
        var ofDisk = world.Manual(checkpoint, null, $"{guest.Name}-{disk}");
        switch (random.Next(9))
        {
            case 0 or 1:
                await BackUpAsync(automatic, domain: null);
                break;
            case 2:
                await BackUpAsync(world.Manual(checkpoint, guest.Name), domain: null);
                break;
            case 3:
                await BackUpAsync(ofDisk, domain);
                break;
            case 4:
                await BackUpAsync(automatic with { Work = ofDisk.Work }, domain);
                break;
            case 5:
                Assert.Empty((await world.Inspect().PruneAsync(null, automatic.Keep!.Value, isDryRun: false)).Failures);
                break;
            case 6 when guest.IsRunning:
                await world.StopAsync(guest);
                break;
            case 6:
                Assert.True(await world.TryStartAsync(guest));
                break;
            case 7 when !guest.IsRunning:
                await world.RollBackAsync(guest.Name);
                break;
            default:
                var archives = ArchiveFolder.In(world.Catalog).OrderBy(archive => archive.File, StringComparer.Ordinal).ToList();
                await RestoreAsync(archives[random.Next(archives.Count)]);
                break;
        }
    }

    async Task BackUpAsync(BackupRequest request, int? domain)
    {
        var disks = await Task.WhenAll(world.Guests.Select(world.DisksAsync));
        using var turn = new SemaphoreSlim(1);
        var command = new TestCommand(world.Nodes) { KilledAt = random.Next(3) == 0 ? random.Next(20, 90) : int.MaxValue };
        // The guests write at each request after the survey, and a stopped one starts for that unless a disk is held.
        command.BeforeRequest = async () =>
        {
            if (!command.Sent.Contains("GET /v1/backup-locations"))
            {
                return;
            }
            await turn.WaitAsync();
            foreach (var (index, guest) in world.Guests.Index())
            {
                await world.WriteAsync(guest, disks[index]);
            }
            turn.Release();
        };
        await command.RunAsync(context => world.BackUpAsync(request, context, domain));
        await world.ExpireTransfersAsync();
        foreach (var archive in ArchiveFolder.In(world.Catalog).Where(archive => archive.Checkpoint == request.Work.Checkpoint))
        {
            if (!request.IsAutomatic)
            {
                manual.Add(archive.File);
            }
            if (!request.NamesDisks)
            {
                whole[archive.File] = world.Guests.Single(guest => guest.Uuid == archive.Uuid).IsRunning;
            }
        }
    }

    async Task RestoreAsync(StoredArchive archive)
    {
        await world.RestoreAsync(archive.Name, "copy", archive.Checkpoint);
        var numbers = await world.ReadAsync("copy");
        var isWarned = world.Notes.Any(note => note.Contains("different times"));
        await world.DeleteAsync(world.Guests[^1]);

        // Disks of different instants never pass unnoticed.
        var torn = $"H13: {archive.File} has {string.Join(", ", numbers)}";
        Assert.True(isWarned || numbers[..^1].Distinct().Count() == 1, torn);
        if (!whole.TryGetValue(archive.File, out var wasRunning))
        {
            return;
        }
        if (!wasRunning)
        {
            Assert.True(numbers.Distinct().Count() == 1 && !isWarned, torn);
        }
        else if (archive.Name == "a")
        {
            Assert.True(numbers[0] == numbers[1], torn);
        }
    }
}
