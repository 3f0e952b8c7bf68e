using OvirtSpm.Contracts;
using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Leases;
using OvirtSpm.Linux;
using OvirtSpm.Qemu;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Terms;

namespace OvirtSpm.Files.Tests;

/// <summary>A domain in a directory of its own, gone with the test, and terms as its SPM without the lease protocol: the test says when the deadline holds.</summary>
sealed class TestShare : IDisposable
{
    static readonly Lazy<Task<string>> made = new(MakeAsync);
    static ulong picks = 42;

    /// <summary>A file system in memory, where it takes direct I/O (Linux 6.6 and later): nothing is flushed there, and a test does so thousands of times.</summary>
    static readonly Lazy<string> quick = new(() =>
    {
        const string memory = "/dev/shm";
        var probe = System.IO.Path.Combine(memory, $"spm-probe-{Environment.ProcessId}");
        try
        {
            File.WriteAllBytes(probe, new byte[4096]);
            DirectBlockDevice.Open(probe).Dispose();
            return memory;
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException or DeviceRefusedException)
        {
            return System.IO.Path.GetTempPath();
        }
        finally
        {
            File.Delete(probe);
        }
    });

    readonly string above;
    readonly List<Spm> spms = [];

    TestShare(string root)
    {
        above = Directory.CreateDirectory(System.IO.Path.Combine(root, $"spm-files-{Guid.NewGuid():N}")).FullName;
        Path = System.IO.Path.Combine(above, Uuid.ToString());
    }

    public static readonly Guid Uuid = Guid.Parse("0d0d0d0d-1111-2222-3333-444444444444");

    /// <summary>Of the domain.</summary>
    public string Path { get; }

    /// <summary>Beside the domain, on the same file system.</summary>
    public string Beside(string name) => System.IO.Path.Combine(above, name);

    public static Task<TestShare> CreateAsync(bool isQuick = false) => CreateAsync(isQuick ? quick.Value : System.IO.Path.GetTempPath());

    public static async Task<TestShare> CreateAsync(string root)
    {
        var share = new TestShare(root);
        CopyFolder(await made.Value, share.Path);
        return share;
    }

    /// <summary>As it is now, in a directory of its own.</summary>
    public TestShare Copy()
    {
        var share = new TestShare(System.IO.Path.GetDirectoryName(above)!);
        CopyFolder(Path, share.Path);
        return share;
    }

    public static TestChoice Choice() => new(Interlocked.Increment(ref picks) * 7919);

    public string At(string path) => System.IO.Path.Combine(Path, path);

    /// <summary>Of a volume's file, wherever its image is.</summary>
    public string FileOf(string volume) => Directory.EnumerateFiles(At("images"), volume, SearchOption.AllDirectories).Order(StringComparer.Ordinal).First();

    /// <param name="around">Stands between the SPM and the directory.</param>
    /// <param name="cells">Images are <see cref="CellImager"/>'s, not QEMU's.</param>
    public async Task<Spm> LeadAsync(ulong epoch = 1, Func<IShare, IShare>? around = null, Func<bool>? holds = null, bool cells = false)
    {
        IShare share = new LinuxShare(Path);
        share = around?.Invoke(share) ?? share;
        var domain = await FileDomain.OpenAsync(share);
        var fence = new PoolFence(epoch, _ => holds?.Invoke() ?? true, TimeSpan.Zero, TimeProvider.System);
        var start = await FileTerm.BeginAsync(domain, fence, TimeProvider.System);
        if (start is not TermStart.Begun { Term: FileTerm term })
        {
            domain.Dispose();
            throw new IOException(start.ToString());
        }
        var spm = new Spm(domain, term, above, cells);
        lock (spms)
        {
            spms.Add(spm);
        }
        return spm;
    }

    /// <summary>What a reader without any lease sees.</summary>
    public async Task<IReadOnlyList<VolumeReply>> ListAsync()
    {
        await using var reader = new ShareReader(new LinuxShare(Path));
        return await reader.AskAsync(new ListVolumesRequest());
    }

    public async Task<IReadOnlyList<GarbageItem>> GarbageAsync()
    {
        await using var reader = new ShareReader(new LinuxShare(Path));
        return (await reader.AskAsync(new GarbageRequest(Collect: false))).Items;
    }

    public void Dispose()
    {
        spms.ForEach(spm => spm.Domain.Dispose());
        Directory.Delete(above, recursive: true);
    }

    /// <summary>As 'cp -a --sparse=always' does, without a process: a crash at each step takes hundreds of copies.</summary>
    static unsafe void CopyFolder(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var folder in Directory.EnumerateDirectories(from))
        {
            CopyFolder(folder, System.IO.Path.Combine(to, System.IO.Path.GetFileName(folder)));
        }
        foreach (var file in Directory.EnumerateFiles(from))
        {
            using var source = File.OpenHandle(file, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            using var target = File.OpenHandle(System.IO.Path.Combine(to, System.IO.Path.GetFileName(file)), FileMode.CreateNew, FileAccess.Write);
            RandomAccess.SetLength(target, RandomAccess.GetLength(source));
            var buffer = new byte[1 << 16];
            for (long end = 0, at; (at = Libc.lseek((int)source.DangerousGetHandle(), end, Libc.SEEK_DATA)) >= 0;)
            {
                for (end = Libc.lseek((int)source.DangerousGetHandle(), at, Libc.SEEK_HOLE); at < end;)
                {
                    var count = RandomAccess.Read(source, buffer.AsSpan(0, (int)Math.Min(buffer.Length, end - at)), at);
                    RandomAccess.Write(target, buffer.AsSpan(0, count), at);
                    at += count;
                }
            }
        }
    }

    static async Task<string> MakeAsync()
    {
        var folder = Directory.CreateTempSubdirectory("spm-files-").FullName;
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Directory.Delete(folder, recursive: true);
        using var parent = new LinuxShare(folder);
        return System.IO.Path.Combine(folder, await new FileDomainCreator(parent, TimeProvider.System, Choice()).CreateAsync(new FileDomainOptions(Uuid, IoTimeoutSeconds: 1)));
    }
}

/// <summary>One term, and what a person asks it.</summary>
sealed class Spm
{
    readonly Task writing;

    public Spm(FileDomain domain, FileTerm term, string scratch, bool cells)
    {
        (Domain, Term) = (domain, term);
        Uses = new VolumeUses(domain.Share);
        var space = FileSpace.Of(term);
        // It has no host id: the fence alone says whether it leads.
        var member = new Membership(
            domain, new HostIdentity(1, "test", "/test", Guid.NewGuid(), Guid.NewGuid(), "", "test"), domain.Timing, TimeProvider.System, TestShare.Choice());
        IVolumeImager imager = cells ? new CellImager(space) : new QemuImager(space, new UnixVolumeServer(), scratch, TimeProvider.System);
        Pool = new FileStoragePool(term, space, Uses, member, imager, TestShare.Choice(), TimeProvider.System, Log);
        writing = term.RunAsync();
    }

    public FileDomain Domain { get; }

    public FileTerm Term { get; }

    public FileStoragePool Pool { get; }

    public VolumeUses Uses { get; }

    public ListLogger Log { get; } = new();

    public Task<T> AskAsync<T>(IPoolRequest<T> request) => Pool.AskAsync(request);

    public Task<VolumeReply> CreateAsync(string? parent = null, long size = 64 << 20, string format = "cow", string? alias = null, string? volume = null) =>
        AskAsync(new CreateVolumeRequest(volume ?? $"{Guid.NewGuid()}", null, parent is null ? size : 0, format, alias, Parent: parent));

    /// <summary>As at the end of a verb.</summary>
    public async Task StopAsync()
    {
        Term.StopAccepting();
        await writing;
    }
}

/// <summary>Deterministic, and different at every pick.</summary>
sealed class TestChoice(ulong seed) : IChoice
{
    ulong state = seed;

    public int Pick(int count, string what)
    {
        var z = state += 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        return (int)((z ^ (z >> 31)) % (ulong)count);
    }
}
