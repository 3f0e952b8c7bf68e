using Microsoft.Extensions.Logging.Abstractions;
using OvirtSpm.Contracts;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.Storage.Local.Sources.Cache;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Local.Tests.Sources;

/// A template that is used before it was fetched.
public sealed class CacheTests : IDisposable
{
    const int MiB = 1 << 20;

    readonly ScratchFile scratch = new(0);
    readonly byte[] content = new byte[(3 * MiB) + 5000];
    readonly ScriptedTemplate template;
    readonly ManualClock clock = new();
    PieceFile? file;

    public CacheTests()
    {
        new Random(7).NextBytes(content);
        template = new ScriptedTemplate(content);
    }

    string Kept => scratch.Beside("cache");

    public void Dispose()
    {
        file?.Dispose();
        scratch.Dispose();
    }

    [Fact]
    public async Task However_many_read_a_piece_it_is_fetched_once()
    {
        var arrives = new TaskCompletionSource();
        template.Before = _ => arrives.Task;
        var cache = Open();
        var readers = Enumerable.Range(0, 20).Select(number => ReadAsync(cache, number * 4096, 4096)).ToList();
        arrives.SetResult();
        foreach (var (number, read) in readers.Index())
        {
            Assert.Equal(Part(number * 4096, 4096), await read);
        }
        Assert.Equal(1, template.Reads);
        Assert.Equal(Part(512, 512), await ReadAsync(cache, 512, 512));
        Assert.Equal(1, template.Reads);
    }

    [Fact]
    public async Task Behind_the_end_of_a_template_there_are_zeros_up_to_a_whole_block()
    {
        var cache = Open();
        Assert.Equal((3 * MiB) + 8192, cache.SizeBytes);
        Assert.Equal((byte[])[.. content[(3 * MiB)..], .. new byte[3192]], await ReadAsync(cache, 3 * MiB, 8192));
    }

    [Fact]
    public async Task A_piece_that_cannot_be_read_fails_alone_and_is_tried_again()
    {
        template.Before = offset => offset == MiB ? throw Refusal.Unavailable("a bad place.") : Task.CompletedTask;
        var cache = Open();
        Assert.Equal(NbdError.Io, await cache.ReadAsync(MiB, new byte[4096], default));
        Assert.Equal(Part(0, 4096), await ReadAsync(cache, 0, 4096));
        Assert.Equal(NbdError.Io, await cache.ReadAsync(MiB - 4096, new byte[8192], default));
        template.Before = _ => Task.CompletedTask;
        Assert.Equal(Part(MiB, 4096), await ReadAsync(cache, MiB, 4096));
    }

    [Fact]
    public async Task A_reader_who_goes_leaves_the_others_what_they_wait_for()
    {
        var arrives = new TaskCompletionSource();
        template.Before = _ => arrives.Task;
        using var gone = new CancellationTokenSource();
        var cache = Open();
        var (first, second) = (cache.ReadAsync(0, new byte[4096], gone.Token).AsTask(), ReadAsync(cache, 0, 4096));
        gone.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        arrives.SetResult();
        Assert.Equal(Part(0, 4096), await second);
    }

    [Fact]
    public async Task What_was_read_is_there_without_its_source_also_for_the_next_process()
    {
        await Open().FetchAsync(1);
        await file!.WhenMarkedAsync();
        template.Before = _ => throw Refusal.Unavailable("the server is gone.");
        var next = Open();
        Assert.Equal(Part(MiB + 4096, 4096), await ReadAsync(next, MiB + 4096, 4096));
        Assert.Equal(NbdError.Io, await next.ReadAsync(0, new byte[4096], default));
    }

    [Fact]
    public async Task Half_of_one_template_and_half_of_another_is_never_served()
    {
        await Open().FetchAsync(1);
        await file!.WhenMarkedAsync();
        template.Edition = "second";
        var next = Open();
        Assert.Equal(NbdError.Io, await next.ReadAsync(0, new byte[4096], default));
        Assert.Equal(Part(MiB, 4096), await ReadAsync(next, MiB, 4096));
    }

    [Fact]
    public async Task The_rest_is_fetched_behind_and_then_the_source_is_closed()
    {
        Array.Clear(content, MiB, MiB);
        var cache = Open();
        await new BackgroundFetch(cache, file!, source!, TimeProvider.System, NullLogger.Instance)
            .RunAsync(TestContext.Current.CancellationToken);
        Assert.Equal((0, template.Openings), (file!.Missing, template.Closings));
        var read = template.Reads;
        Assert.Equal(content, (await ReadAsync(cache, 0, (3 * MiB) + 8192)).Take(content.Length));
        Assert.Equal(read, template.Reads);
        Assert.Equal([new NbdExtent(MiB, NbdAllocation.Allocated), new NbdExtent(MiB, NbdAllocation.Hole | NbdAllocation.Zero)], cache.BlockStatus(0, 3 * MiB, 2));
    }

    [Fact]
    public async Task What_is_fetched_behind_waits_for_guests()
    {
        var arrives = new TaskCompletionSource();
        template.Before = _ => arrives.Task;
        var cache = Open();
        var guest = ReadAsync(cache, 2 * MiB, 4096);
        Assert.False(cache.WhenQuietAsync().IsCompleted);
        arrives.SetResult();
        await guest;
        await cache.WhenQuietAsync();
    }

    [Fact]
    public async Task A_damaged_file_is_not_believed()
    {
        await Open().FetchAsync(0);
        await file!.WhenMarkedAsync();
        file.Dispose();
        using (var raw = File.OpenHandle(Kept, FileMode.Open, FileAccess.ReadWrite))
        {
            RandomAccess.Write(raw, [1], 20);
        }
        Assert.Null(PieceFile.TryOpen(Kept, _ => { }));
    }

    PieceSource? source;

    byte[] Part(int offset, int length) => content[offset..(offset + length)];

    /// <summary>As the next process finds it.</summary>
    TemplateCache Open()
    {
        file?.Dispose();
        if (!File.Exists(Kept))
        {
            PieceFile.Create(Kept, Guid.NewGuid(), template.SizeBytes, template.Edition);
        }
        file = PieceFile.TryOpen(Kept, failed => Assert.Fail(failed.Message));
        source = new PieceSource(template.OpenAsync, () => file!.Edition, clock);
        return new TemplateCache(file!, source, NullLogger.Instance);
    }

    static async Task<byte[]> ReadAsync(TemplateCache cache, long offset, int length)
    {
        var buffer = new byte[length];
        Assert.Equal(NbdError.None, await cache.ReadAsync(offset, buffer, default));
        return buffer;
    }
}
