using OvirtSpm.Linux;

namespace OvirtSpm.Guests.Tests;

/// <summary>The host <see cref="GuestWorld.Source"/> has two disks of a template in a directory, and fails.</summary>
public sealed class DirectoryFailoverTests : IDisposable
{
    readonly GuestWorld world = GuestWorld.StartedEmpty(inDirectory: true);

    public DirectoryFailoverTests()
    {
        Create("golden");
        Ask(new VolumeChange.MakeTemplate { Volume = "golden" });
        Create("db", parent: "golden");
        Create("web", parent: "golden");
        Ask(new VolumeChange.CreateSnapshot("monday") { Volume = "db" });
        Array.ForEach(["golden", "db@monday", "db", "web"], WriteHeader);
        Activate(world.Source, "db");
        Activate(world.Source, "web");
    }

    public void Dispose() => world.Dispose();

    [Fact]
    public void F2_a_disk_that_is_taken_over_loses_the_entries_of_the_dead_host()
    {
        FailSource();

        Activate(world.Spm, "db");

        Assert.Equal([1], HostsOf("db"));
        Assert.Equal([1], HostsOf("db@monday"));
        Assert.Equal(1, Ask(new ListSnapshotsRequest("db")).Host);
        Assert.Equal([2], HostsOf("web"));
        Assert.Equal([1, 2], HostsOf("golden"));

        Activate(world.Spm, "web");

        Assert.Equal([1], HostsOf("golden"));
    }

    [Fact]
    public void A_disk_that_is_still_locked_is_not_taken_over_and_keeps_its_entries()
    {
        using var guest = Lock("db");
        FailSource();

        Assert.Contains("still open there", Assert.Throws<Refusal>(() => Activate(world.Spm, "db")).Message, StringComparison.Ordinal);

        Assert.Equal([2], HostsOf("db"));
        Assert.Equal([2], HostsOf("db@monday"));
    }

    [Fact]
    public void A_disk_that_several_hosts_read_loses_its_entry_after_the_last_takeover()
    {
        Create("iso");
        WriteHeader("iso");
        Activate(world.Source, "iso", readOnly: true);
        Activate(world.Spm, "iso", readOnly: true);
        using var reader = Lock("iso");
        FailSource();
        Activate(world.Spm, "db");
        Assert.Equal([1, 2], HostsOf("iso"));

        Activate(world.Spm, "web");

        Assert.Equal([1], HostsOf("iso"));
    }

    [Fact]
    public void The_entries_that_an_earlier_takeover_has_left_are_removed()
    {
        var entries = Directory.GetFiles(Path.Combine(world.DomainDirectory!, "dom_md/spm.d/use"));
        FailSource();
        Activate(world.Spm, "db");
        Activate(world.Spm, "web");

        Array.ForEach(entries, entry => File.Create(entry).Dispose());

        world.RunUntil(() => !entries.Any(File.Exists), "the entries to be removed");
        Assert.Equal([1], HostsOf("db"));
    }

    [Fact]
    public void A_node_that_starts_protects_the_snapshots_of_its_active_disks()
    {
        var snapshot = FileOf("db@monday");
        Assert.False(File.GetUnixFileMode(snapshot).HasFlag(UnixFileMode.UserWrite));
        File.SetUnixFileMode(snapshot, UnixFileMode.UserRead | UnixFileMode.UserWrite);

        world.Source.KillNode();

        world.RunUntil(() => File.GetUnixFileMode(snapshot) == UnixFileMode.UserRead, "the protection");
        Assert.True(File.GetUnixFileMode(FileOf("db")).HasFlag(UnixFileMode.UserWrite));
    }

    void FailSource()
    {
        world.Source.StopNode();
        var dead = world.Scheduler.Now + TimeSpan.FromSeconds(110);
        world.RunUntil(() => world.Scheduler.Now > dead, "the host id to expire");
        Assert.Equal("dead", world.Await(world.Spm.CallAsync(node => node.HostsAsync())).Single(host => host.HostId == 2).State);
    }

    Microsoft.Win32.SafeHandles.SafeFileHandle Lock(string volume)
    {
        var file = File.OpenHandle(FileOf(volume), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        Assert.True(ImageLocks.TryTakeAll(file));
        return file;
    }

    /// <summary>An activation checks the qcow2 header, which the images of this world lack.</summary>
    void WriteHeader(string volume)
    {
        var (path, image) = (FileOf(volume), new byte[4 << 16]);
        var mode = File.GetUnixFileMode(path);
        MarkingImager.Mark.AsSpan(0, 112).CopyTo(image);
        File.SetUnixFileMode(path, mode | UnixFileMode.UserWrite);
        File.WriteAllBytes(path, image);
        File.SetUnixFileMode(path, mode);
    }

    string FileOf(string name)
    {
        var volume = Ask(new GetVolumeRequest(name));
        return Path.Combine(world.DomainDirectory!, "images", volume.Image, volume.Volume);
    }

    int[] HostsOf(string volume) => [.. ActiveHost.Of(Ask(new GetVolumeRequest(volume))).Select(host => host.HostId!.Value).Order()];

    void Create(string name, string? parent = null) =>
        Ask(new CreateVolumeRequest($"{Guid.NewGuid()}", null, parent is null ? 8 << 20 : 0, "cow", name, Parent: parent));

    void Activate(GuestHost host, string disk, bool readOnly = false) =>
        world.Await(host.CallAsync(node => node.ActivateAsync(disk, readOnly)));

    T Ask<T>(IPoolRequest<T> request) => world.Await(world.Spm.CallAsync(node => node.AskAsync(request)));
}
