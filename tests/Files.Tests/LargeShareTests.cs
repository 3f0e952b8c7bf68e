using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;

namespace OvirtSpm.Files.Tests;

/// <summary>What a directory with many disks costs, counted in the image directories that a host reads.</summary>
public sealed class LargeShareTests : IAsyncLifetime
{
    const int Disks = 100;

    readonly TaskCompletionSource serverAnswers = new(TaskCreationOptions.RunContinuationsAsynchronously);
    TestShare share = null!;
    SteppedShare counted = null!;
    FileDomain host = null!;
    int foldersRead;
    bool isServerSlow;

    public async ValueTask InitializeAsync()
    {
        share = await TestShare.CreateAsync(isQuick: true);
        await (await share.LeadAsync(2, cells: true)).StopAsync();
        for (var disk = 0; disk < Disks; disk++)
        {
            Directory.CreateDirectory($"{share.Path}/{DomainFiles.Images}/{Guid.NewGuid()}");
        }
        counted = new SteppedShare(new LinuxShare(share.Path), (_, _, step) => step()) { BeforeList = CountAsync };
        host = await FileDomain.OpenAsync(counted, readOnly: true);
    }

    public ValueTask DisposeAsync()
    {
        host.Dispose();
        share.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task A_successor_prepares_for_a_handover_without_reading_a_disk()
    {
        Assert.Null(await new FileTakeover(host, TimeProvider.System, new(), _ => { }).RehearseAsync());
        Assert.Equal(0, foldersRead);
    }

    [Fact]
    public async Task Concurrent_queries_fill_an_empty_cache_once_and_share_its_table()
    {
        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => host.Storage.RecentAsync()));
        // A caller that arrives when at most 32 directories are left reads them itself.
        Assert.InRange(foldersRead, Disks, Disks + (7 * 32));
        Assert.Same(await host.Storage.RecentAsync(), await host.Storage.RecentAsync());
    }

    [Fact]
    public async Task A_full_list_holds_up_no_query_and_later_lists_share_one_scan()
    {
        await host.Storage.RecentAsync();
        isServerSlow = true;
        var lists = Enumerable.Range(0, 5).Select(_ => host.Storage.VolumesAsync()).ToList();

        await host.Storage.RecentAsync().WaitAsync(Hang.Limit);

        serverAnswers.SetResult();
        await Task.WhenAll(lists);
        Assert.Equal(3 * Disks, foldersRead);
    }

    [Fact]
    public async Task A_list_that_its_caller_has_abandoned_stops()
    {
        using var abandoned = new CancellationTokenSource();
        isServerSlow = true;
        var list = host.Storage.VolumesAsync(abandoned.Token);

        abandoned.Cancel();
        serverAnswers.SetResult();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => list);
        Assert.InRange(foldersRead, 0, Disks / 4);
    }

    [Fact]
    public async Task A_listing_has_the_kind_of_each_entry_and_follows_no_link()
    {
        var folder = Directory.CreateDirectory($"{share.Path}/kinds/folder").Parent!.FullName;
        await File.WriteAllTextAsync($"{folder}/größe", "");
        Directory.CreateSymbolicLink($"{folder}/link", "folder");

        var entries = (await host.Share.ListAsync("kinds"))!.Select(entry => $"{entry.Name} {entry.Kind}");

        Assert.Equal(["folder Folder", "größe File", "link Other"], entries.Order(StringComparer.Ordinal));
    }

    Task CountAsync(string folder)
    {
        if (!folder.StartsWith($"{DomainFiles.Images}/", StringComparison.Ordinal))
        {
            return Task.CompletedTask;
        }
        Interlocked.Increment(ref foldersRead);
        return isServerSlow ? serverAnswers.Task : Task.CompletedTask;
    }
}
