using OvirtSpm.Linux;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Linux.Tests;

public sealed class ImageFileTests : IDisposable
{
    readonly ScratchFile scratch = new(1 << 20);

    string path => scratch.Path;

    public void Dispose() => scratch.Dispose();

    /// The bytes that QEMU locks: 100 reads consistently, 101 writes, 103 resizes.
    [Theory]
    [InlineData(100, true)]
    [InlineData(101, false)]
    [InlineData(103, false)]
    public void Only_a_program_that_may_write_is_in_the_way(int use, bool free)
    {
        using var theirs = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        Assert.Equal(0, Lock(theirs, use, Libc.F_RDLCK));
        using var ours = ImageFile.Open(path);
        Assert.Equal(free, ours.TryLockOutWriters());
    }

    /// It tries a write lock on 201 before it begins to write.
    [Fact]
    public void While_it_is_read_no_program_of_QEMU_begins_to_write_it()
    {
        using var theirs = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        using (var ours = ImageFile.Open(path))
        {
            Assert.True(ours.TryLockOutWriters());
            Assert.NotEqual(0, Lock(theirs, 201, Libc.F_WRLCK));
        }
        Assert.Equal(0, Lock(theirs, 201, Libc.F_WRLCK));
    }

    [Fact]
    public void A_file_that_was_written_or_became_longer_has_changed()
    {
        File.WriteAllText(path, "whole");
        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
        using var source = ImageFile.Open(path);
        Assert.False(source.HasChanged);
        File.WriteAllText(path, "other");
        Assert.True(source.HasChanged);
        using var longer = ImageFile.Open(path);
        File.AppendAllText(path, "!");
        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
        Assert.True(longer.HasChanged);
    }

    [Fact]
    [Trait("suite", "local")]
    public async Task A_device_has_changed_when_it_was_written_not_when_it_is_read()
    {
        using var loop = new LoopDevice(scratch, 512);
        // Still in the page cache when it is opened.
        Write(loop.Path, flush: false);
        using var source = ImageFile.Open(loop.Path);
        await source.ReadAsync(0, new byte[1 << 20]);
        Assert.False(source.HasChanged);
        Write(loop.Path, flush: true);
        Assert.True(source.HasChanged);
    }

    static void Write(string device, bool flush)
    {
        using var handle = File.OpenHandle(device, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        RandomAccess.Write(handle, new byte[4096], 0);
        if (flush)
        {
            RandomAccess.FlushToDisk(handle);
        }
    }

    static unsafe int Lock(Microsoft.Win32.SafeHandles.SafeFileHandle file, int at, short kind)
    {
        var wanted = new FileLock { Type = kind, Whence = Libc.SEEK_SET, Start = at, Length = 1 };
        return Libc.fcntl((int)file.DangerousGetHandle(), Libc.F_OFD_SETLK, &wanted);
    }
}
