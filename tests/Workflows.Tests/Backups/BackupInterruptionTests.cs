using OvirtSpm.Formats.Foreign;
using OvirtSpm.Linux.Processes;
using OvirtSpm.VolumeOps.Images;
using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

/// <summary>Backups and restores, killed at each request and then repeated. The guest had written 1 at 'mon', and then 2.</summary>
public sealed class BackupInterruptionTests : IAsyncLifetime
{
    BackupWorld world = null!;
    ModelGuest guest = null!;

    public async ValueTask InitializeAsync()
    {
        world = await BackupWorld.StartAsync();
        guest = await world.AddGuestAsync("vm", 0, 1);
        await world.BackUpAsync(world.Nightly("mon"));
    }

    public ValueTask DisposeAsync() => world.DisposeAsync();

    [Theory]
    [InlineData(true, false, false)]
    [InlineData(true, true, true)]
    [InlineData(false, false, true)]
    public async Task A_file_without_a_manifest_is_removed_only_if_its_run_was_killed(bool wasKilled, bool hasManifest, bool stays)
    {
        var backup = world.Catalog.All[0];
        if (!hasManifest)
        {
            File.Delete(BackupManifest.PathOf(backup.File));
        }
        var part = Directory.CreateDirectory($"{backup.Folder}/.{Path.GetFileName(backup.File)}.0123abcd.part", BackupFolder.Private);
        await using var inUse = File.Create($"{part.FullName}/lock");
        if (wasKilled)
        {
            inUse.Close();
        }

        world.Catalog.RemoveLeftovers();

        Assert.Equal(stays, File.Exists(backup.File));
    }

    [Fact]
    public void A_manifest_that_cannot_be_examined_is_not_taken_for_missing()
    {
        var folder = world.Catalog.All[0].Folder;
        File.CreateSymbolicLink($"{folder}/loop", "loop");

        Assert.False(Linux.Processes.PlainFile.Exists($"{folder}/absent/db.json"));
        Assert.Throws<IOException>(() => Linux.Processes.PlainFile.Exists($"{folder}/loop/db.json"));
    }

    [Fact]
    public async Task An_archive_names_the_backups_of_its_run_even_if_a_manifest_cannot_be_read_again()
    {
        Assert.True(await world.TryStartAsync(guest));
        var folder = $"{world.Backups}/tue";
        var command = new TestCommand(world.Nodes)
        {
            // The first domain's backup is published before the second one begins.
            BeforeRequest = () => Directory.Exists(folder) && Directory.GetFiles(folder, "*.json") is [var manifest]
                ? File.WriteAllTextAsync(manifest, "") : Task.CompletedTask,
        };

        await world.TryBackUpAsync(world.Nightly("tue"), command.Context);

        Assert.NotEmpty(world.Catalog.Unreadable);
        var archive = ArchiveFolder.Read(world.Backups, ArchiveFolder.PathOf(folder, "vm"));
        Assert.Equal(["tue", "tue"], archive.Disks.Select(disk => disk.Checkpoint));
    }

    [Fact]
    public void A_file_that_a_killed_export_had_not_replaced_yet_stays()
    {
        var folder = world.Catalog.All[0].Folder;
        var part = Directory.CreateDirectory($"{folder}/.db-20260101.qcow2.0123abcd.part", BackupFolder.Private).FullName;
        File.WriteAllText($"{part}/lock", "");
        File.WriteAllText($"{part}/{ExportTarget.TemporaryName}", "partial");
        File.WriteAllText($"{folder}/db-20260101.qcow2", "earlier export");

        world.Catalog.RemoveLeftovers();

        Assert.False(Directory.Exists(part));
        Assert.Equal("earlier export", File.ReadAllText($"{folder}/db-20260101.qcow2"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("sweep", "workflows")]
    public async Task A_backup_never_leaves_an_archive_that_cannot_be_restored(bool isRunning)
    {
        Directory.Move(world.Backups, world.At("first"));
        await TestCommand.InterruptEverywhereAsync(world.Nodes,
            prepare: async () =>
            {
                await PrepareAsync();
                StartAgainFrom(world.At("first/mon"));
                Assert.True(!isRunning || await world.TryStartAsync(guest));
            },
            context => world.BackUpAsync(world.Nightly("tue") with { Keep = 1, FullEvery = 1 }, context),
            checkInterrupted: async () =>
            {
                await world.VerifyAsync();
                Assert.NotEmpty(world.Catalog.ArchiveFiles);
                await world.ExpireTransfersAsync();
            },
            check: async () =>
            {
                await world.VerifyAsync();
                Assert.StartsWith("tue", Assert.Single(await world.Inspect().GuestsAsync(readsData: false)).Checkpoint);
                Assert.Equal(2, world.Catalog.All.Count);
            });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("sweep", "workflows")]
    public Task A_disk_is_restored_in_place_whether_or_not_it_still_exists(bool isGone) => TestCommand.InterruptEverywhereAsync(world.Nodes,
        prepare: async () =>
        {
            await PrepareAsync();
            if (isGone)
            {
                await world.Nodes[0].AskAsync(new DeleteVolumeRequest("vm-0"));
            }
        },
        async context =>
        {
            var chain = await BackupSet.ChainInAsync(world.Catalog, "vm-0", null, Samples.Attached(), DateTimeOffset.UtcNow);
            var (content, newest) = await BackupSet.OpenAsync(chain, null, PlainFile.OpenImage, context.Stop);
            using var source = new ImageSource(newest.File, DiskFormat.Raw, content, content.SizeBytes);
            Task RestoreAsync() => new DiskRestore(context, newest.Manifest, source, null, null).RunAsync(null, inPlace: true);
            try
            {
                await RestoreAsync();
            }
            catch (Refusal open) when (open.Message.Contains("'spm task cancel'"))
            {
                await world.ExpireTransfersAsync();
                await RestoreAsync();
            }
        },
        check: async () =>
        {
            await world.AssertReadsAsync("vm", 1, 2, 2);
            await world.AssertDisksAsync("vm-0", "vm-1");
        });

    [Fact]
    [Trait("sweep", "workflows")]
    public Task A_restored_guest_has_each_disk_once() => TestCommand.InterruptEverywhereAsync(world.Nodes, PrepareAsync,
        async context =>
        {
            try
            {
                await world.RestoreAsync("vm", "copy", null, context);
            }
            catch (Refusal done) when (done.Message.Contains("already has the guest"))
            {
                // The killed run had renamed the last disk.
            }
        },
        check: async () =>
        {
            await world.AssertReadsAsync("copy", 1, 1, 1);
            await world.AssertDisksAsync("copy-vda", "copy-vdb", "vm-0", "vm-1");
            Assert.Equal(4, (await Task.WhenAll(world.Nodes.Select(node => node.VolumesAsync()))).Sum(volumes => volumes.Count));
        });

    [Fact]
    [Trait("sweep", "workflows")]
    public Task A_guest_cannot_start_on_a_mixture_and_its_previous_disks_are_kept()
    {
        var wasComplete = false;
        return TestCommand.InterruptEverywhereAsync(world.Nodes, PrepareAsync, context => world.RollBackAsync("vm", null, context),
            checkInterrupted: async () =>
            {
                var numbers = (await world.ReadAsync("vm")).Distinct().ToList();
                Assert.True(guest.Rollback is not null || numbers.Count == 1);
                wasComplete = guest.Rollback is null && numbers is [1];
            },
            check: async () =>
            {
                await world.AssertReadsAsync("vm", 1, 1, 1);
                Assert.Null(guest.Rollback);
                foreach (var node in world.Nodes)
                {
                    // Only a repetition after the last step is a second restore.
                    int[] expected = wasComplete ? [1, 1, 2] : [1, 2];
                    Assert.Equal(expected, (await node.VolumesAsync()).Select(volume => world.Content[volume.Volume]).Order());
                }
                wasComplete = false;
            });
    }

    async Task PrepareAsync()
    {
        world.Connect();
        guest = await world.AddGuestAsync("vm", 0, 1);
        await world.WriteAsync(guest);
    }

    void StartAgainFrom(string checkpoint)
    {
        if (Directory.Exists(world.Backups))
        {
            Directory.Delete(world.Backups, recursive: true);
        }
        var folder = Directory.CreateDirectory($"{world.Backups}/mon").FullName;
        foreach (var file in Directory.GetFiles(checkpoint))
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        }
    }
}
