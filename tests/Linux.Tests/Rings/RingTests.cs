using System.Net.Sockets;
using OvirtSpm.Linux;
using OvirtSpm.Linux.Rings;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests.Rings;

[Trait("suite", "local")]
public sealed class RingTests : IDisposable
{
    static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    readonly ScratchFile file;

    public RingTests()
    {
        Assert.SkipWhen(Ring.WhyUnavailable() is not null, "io_uring: this kernel or container refuses it");
        file = new(1 << 20);
    }

    public void Dispose() => file.Dispose();

    [Fact]
    public void Places_are_given_in_order_and_a_request_above_the_bound_is_alone()
    {
        var places = new InFlightLimiter(requestsMax: 2, bytesMax: 100);
        Task[] asked = [.. new long[] { 10, 500, 10, 10, 10 }.Select(places.AcquireAsync)];
        string Given() => string.Concat(asked.Select(place => place.IsCompleted ? 'x' : '-'));
        Assert.Equal("x----", Given());
        places.Release(10);
        Assert.Equal("xx---", Given());
        places.Release(500);
        Assert.Equal("xxxx-", Given());
    }

    [Fact]
    public async Task R8_a_write_that_waits_for_its_place_is_counted_and_outlives_connection_and_device()
    {
        var (device, places, ended) = (DirectBlockDevice.Open(file.Path), new InFlightLimiter(1, 4096), new TaskCompletionSource());
        using var next = DirectBlockDevice.Open(file.Path);
        var lane = device.OpenLane("data");
        lane.RingLimiter = places;
        await places.AcquireAsync(512);
        Assert.True(device.TryLockRange(0, 512));
        var ring = Ring.Start(ended.SetResult);
        var writing = await BeginAsync(ring, () => lane.WriteAsync(512, Enumerable.Repeat((byte)7, 512).ToArray()));
        var returned = device.WhenWritesReturnedAsync();
        ring.Close();
        device.Dispose();
        Assert.False(returned.IsCompleted);
        Assert.False(next.TryLockRange(0, 512));

        places.Release(512);
        await Task.WhenAll(writing, returned, ended.Task).WaitAsync(Patience);
        Assert.Equal(7, File.ReadAllBytes(file.Path)[1023]);
        await AsyncWait.UntilAsync(() => next.TryLockRange(0, 512));
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await ring.YieldAsync());
    }

    [Fact]
    public async Task What_is_deferred_comes_behind_the_turns_and_before_the_end()
    {
        var (order, ended) = (new List<string>(), new TaskCompletionSource());
        var ring = Ring.Start(ended.SetResult);
        ring.TryPost(() =>
        {
            ring.Defer(() => order.Add("requests"));
            ring.Close();
            ring.TryPost(() => order.Add("answers"));
        });
        await ended.Task.WaitAsync(Patience);
        Assert.Equal(["answers", "requests"], order);
    }

    [Fact]
    public async Task A_read_that_ends_early_is_an_error_and_gives_its_place_back()
    {
        using var device = DirectBlockDevice.Open(file.Path);
        var lane = device.OpenLane("data");
        lane.RingLimiter = new InFlightLimiter(1, 4096);
        File.WriteAllBytes(file.Path, new byte[4096]);
        var ring = Ring.Start(() => { });
        var (cut, flush) = (await BeginAsync(ring, () => lane.ReadAsync(0, new byte[8192])), await BeginAsync(ring, lane.FlushAsync));
        Assert.Contains("the device has shrunk", (await Assert.ThrowsAsync<IOException>(() => cut.WaitAsync(Patience))).Message,
            StringComparison.Ordinal);
        await flush.WaitAsync(Patience);
        ring.Close();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Pieces_of_any_size_from_any_thread_pass_a_narrow_socket_in_order(bool plain)
    {
        var place = new UnixDomainSocketEndPoint(file.Beside("socket"));
        using Socket listener = new(AddressFamily.Unix, SocketType.Stream, 0), near = new(AddressFamily.Unix, SocketType.Stream, 0) { SendBufferSize = 4096 };
        listener.Bind(place);
        listener.Listen();
        near.Connect(place);
        using var far = listener.Accept();
        await using RingStream from = new(near, plain), to = new(far, plain);
        var (sent, received) = (new byte[16 << 20], new byte[16 << 20]);
        new Random(1).NextBytes(sent);
        await Task.WhenAll(InPiecesAsync(sent, 2, piece => from.WriteAsync(piece)), InPiecesAsync(received, 3, piece => to.ReadExactlyAsync(piece))).WaitAsync(Patience);
        Assert.True(sent.AsSpan().SequenceEqual(received));
    }

    static Task InPiecesAsync(Memory<byte> bytes, int seed, Func<Memory<byte>, ValueTask> pass) => Task.Run(async () =>
    {
        for (var random = new Random(seed); !bytes.IsEmpty;)
        {
            var length = Math.Min(bytes.Length, 1 + random.Next(1 << random.Next(18)));
            await pass(bytes[..length]);
            bytes = bytes[length..];
            if (random.Next(8) == 0)
            {
                await Task.Yield();
            }
        }
    });

    static Task<Task> BeginAsync(Ring ring, Func<ValueTask> request)
    {
        var begun = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        Assert.True(ring.TryPost(() => begun.SetResult(request().AsTask())));
        return begun.Task;
    }
}
