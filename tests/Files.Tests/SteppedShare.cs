using OvirtSpm.Coordination;
using OvirtSpm.Formats.Files;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Storage.Files;
using OvirtSpm.VolumeOps.Devices;

namespace OvirtSpm.Files.Tests;

/// <summary>Counts every call that changes something in a directory, and lets a test end its caller's life at any of them.</summary>
/// <param name="at">Around each step: its number from 1, what it is, and how to do it.</param>
sealed class SteppedShare(IShare inner, Func<int, string, Func<Task>, Task> at) : IShare
{
    int changes, looks;

    /// <summary>Calls that change something.</summary>
    public int Changes => changes;

    /// <summary>Calls that read something.</summary>
    public int Looks => looks;

    /// <summary>Called with the directory; its task is awaited.</summary>
    public Func<string, Task> BeforeList { get; set; } = _ => Task.CompletedTask;

    public string Path => inner.Path;

    public string? WhyNotShared { get; init; } = inner.WhyNotShared;

    public bool CanPunchHoles => inner.CanPunchHoles;

    public Task<IReadOnlyList<ImageEntry>?> ListAsync(string folder, string? texts = null) => Look(async () =>
    {
        await BeforeList(folder);
        return await inner.ListAsync(folder, texts);
    });

    public Task<ImageEntry?> StatAsync(string path) => Look(() => inner.StatAsync(path));

    public Task<byte[]?> ReadAsync(string path) => Look(() => inner.ReadAsync(path));

    public Task<ShareSpace> SpaceAsync() => inner.SpaceAsync();

    public Task<bool> AllocateAsync(string path, IReadOnlyList<Region> ranges) => inner.AllocateAsync(path, ranges);

    public Task RestoreAccessAsync(string path) => inner.RestoreAccessAsync(path);

    public Task SetWritableAsync(string path, bool isWritable) => inner.SetWritableAsync(path, isWritable);

    public Task WriteAsync(string path, ReadOnlyMemory<byte> bytes) => Change($"write {path}", () => inner.WriteAsync(path, bytes));

    public Task CreateFileAsync(string path, long sizeBytes, bool isWhole = false) =>
        Change($"make {path}", () => inner.CreateFileAsync(path, sizeBytes, isWhole));

    public Task ResizeAsync(string path, long sizeBytes) => Change($"resize {path}", () => inner.ResizeAsync(path, sizeBytes));

    public Task<bool> CreateFolderAsync(string path) => Change($"mkdir {path}", () => inner.CreateFolderAsync(path));

    public Task<MoveOutcome> MoveAsync(string from, string to) => Change($"move {from} to {to}", () => inner.MoveAsync(from, to));

    public Task<MoveOutcome> LinkAsync(string from, string to) => Change($"link {from} to {to}", () => inner.LinkAsync(from, to));

    public Task AdoptAsync(string outside, string to) => Change($"adopt {to}", () => inner.AdoptAsync(outside, to));

    public Task OwnAsync(string path) => Change($"own {path}", () => inner.OwnAsync(path));

    public Task ForgetAsync(string outside, string taken) => Change($"forget {taken}", () => inner.ForgetAsync(outside, taken));

    public Task RemoveAsync(string path) => Change($"remove {path}", () => inner.RemoveAsync(path));

    public IControlDevice OpenRecords(string path, bool readOnly, int sectorSize) => inner.OpenRecords(path, readOnly, sectorSize);

    /// <summary>Copies within the file system are steps too. One that is not run counts as refused.</summary>
    public bool OffloadsCopies { get; init; }

    public IOpenFile OpenFile(string path, bool readOnly, int sectorSize, long maxBytes, bool isSerial = false) =>
        new SteppedFile(this, path, inner.OpenFile(path, readOnly, sectorSize, maxBytes));

    public void StopWrites() => inner.StopWrites();

    public void Dispose() => inner.Dispose();

    async Task<T> Look<T>(Func<Task<T>> look)
    {
        Interlocked.Increment(ref looks);
        return await look();
    }

    Task Change(string what, Func<Task> change) => at(Interlocked.Increment(ref changes), what, change);

    async Task<T> Change<T>(string what, Func<Task<T>> change)
    {
        var result = default(T);
        await Change(what, async () => { result = await change(); });
        return result!;
    }

    sealed class SteppedFile(SteppedShare share, string path, IOpenFile file) : IOpenFile, IDataDevice
    {
        public IDataDevice Data => this;

        public string Name => file.Data.Name;

        public int SectorSize => file.Data.SectorSize;

        public long SizeBytes => file.Data.SizeBytes;

        public bool ZeroIsFast => file.Data.ZeroIsFast;

        public bool TryLock() => file.TryLock();

        public Task<IReadOnlyList<(long OffsetBytes, long LengthBytes)>> DataAsync() => file.DataAsync();

        public Task ResizeAsync(long sizeBytes) => share.Change($"resize open {path}", () => file.ResizeAsync(sizeBytes));

        IDataDevice Inner => file.Data;

        public async ValueTask<bool> TryCopyAsync(long offsetBytes, VolumeSegment source) => share.OffloadsCopies && await share.Change(
            $"offload {path}", () => Inner.TryCopyAsync(offsetBytes, source with { Device = ((SteppedFile)source.Device).Inner }).AsTask());

        public Task WhenWritesReturnedAsync() => file.WhenWritesReturnedAsync();

        public ValueTask ReadAsync(long offsetBytes, Memory<byte> buffer) => file.Data.ReadAsync(offsetBytes, buffer);

        public ValueTask WriteAsync(long offsetBytes, ReadOnlyMemory<byte> data) => new(share.Change($"data {path}", () => file.Data.WriteAsync(offsetBytes, data).AsTask()));

        public ValueTask WriteDurableAsync(long offsetBytes, ReadOnlyMemory<byte> data) => new(share.Change($"data {path}", () => file.Data.WriteDurableAsync(offsetBytes, data).AsTask()));

        public ValueTask FlushAsync() => file.Data.FlushAsync();

        public ValueTask ZeroAsync(long offsetBytes, long lengthBytes, bool mayPunch) => new(share.Change($"zero {path}", () => file.Data.ZeroAsync(offsetBytes, lengthBytes, mayPunch).AsTask()));

        public ValueTask DiscardAsync(long offsetBytes, long lengthBytes) => new(share.Change($"discard {path}", () => file.Data.DiscardAsync(offsetBytes, lengthBytes).AsTask()));

        public void Dispose() => file.Dispose();
    }
}
