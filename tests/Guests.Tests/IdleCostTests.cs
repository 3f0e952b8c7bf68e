using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Attachments;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Store;
using OvirtSpm.Guests.Tests.Model;

namespace OvirtSpm.Guests.Tests;

/// <summary>A host works on a guest only when something has changed, and misses no change.</summary>
public sealed class IdleCostTests(ITestOutputHelper output) : IDisposable
{
    readonly GuestSite site = new(GuestWorld.StartedEmpty(inDirectory: false));

    GuestHost Host => site.World.Source;

    string Published => Path.Combine(Host.Folder.Location, "vm.xml");

    public void Dispose() => site.Dispose();

    /// <summary>The whole pool runs on the test's thread, and parsing, rendering and reading files all allocate.</summary>
    [Fact]
    public void A_stopped_guest_costs_an_idle_pool_few_allocations()
    {
        const int Guests = 40;
        Register(0);
        var few = CountIdleBytes();
        for (var number = 1; number <= Guests; number++)
        {
            Register(number);
        }

        var bytesPerGuest = (CountIdleBytes() - few) / Guests;

        output.WriteLine($"figure: {bytesPerGuest} bytes per guest and minute");
        Assert.InRange(bytesPerGuest, 0, 160 << 10);
    }

    [Fact]
    public void A_settled_guest_is_published_again_after_a_change_of_its_file_its_record_or_its_disk()
    {
        site.Step(site.World.Spm, new Register("vm", Local(GuestSite.Xml("first", GuestSite.Disks[1]))));
        site.Wait(65);
        var original = File.ReadAllText(Published);

        File.WriteAllText(Published, "damaged");
        File.SetLastWriteTimeUtc(Published, DateTime.UnixEpoch);
        site.Wait(31);
        Assert.Equal(original, File.ReadAllText(Published));

        site.Step(site.World.Spm, new Register("vm", Local(GuestSite.Xml("second", GuestSite.Disks[1]))));
        site.Wait(31);
        Assert.Contains("second", File.ReadAllText(Published));

        Ask(new VolumeChange.CreateSnapshot("monday", null) { Volume = GuestSite.Disks[1] });
        site.Wait(31);
        Assert.Equal(2, DomainXml.Parse(File.ReadAllText(Published)).Disks[0].Layers.Count);
    }

    [Fact]
    public void H34_the_record_of_a_guest_without_a_host_names_the_hosts_that_have_defined_it()
    {
        var archive = new GuestArchive(DomainXml.Parse(GuestSite.Xml("", GuestSite.Disks[1])), FirmwareState.Empty);
        site.Step(site.World.Spm, new Restore("vm", archive.Format()));
        site.Wait(35);
        Assert.Null(site.Stored()!.DefinedOn);

        site.Step(site.World.Spm, new Define("vm"));
        Assert.Equal([site.World.Spm.Name], site.Stored()!.DefinedOn);
        Host.Libvirt.Define(DomainXml.Parse(File.ReadAllText(Published)));
        site.Wait(6);

        var read = site.World.Await(site.World.Spm.CallAsync(node => node.Definitions!.StepAsync("vm", new RecordStep.Read())));
        Assert.Equal([site.World.Spm.Name, Host.Name], read.Record.DefinedOn);
    }

    [Fact]
    public void A_loop_runs_after_a_change_of_the_attachments_and_not_in_between()
    {
        var steps = 0;
        site.Step(site.World.Spm, new Register("vm", Local(GuestSite.Xml("", GuestSite.Disks[1]))));
        Host.Process.Post(() => _ = Host.Attachments!.OnChangeAsync("test", () => TimeSpan.FromHours(1), CountAsync, default));
        site.Wait(20);
        Assert.Equal(1, steps);

        site.Start(Host);
        site.Wait(1);
        var afterStart = steps;
        site.Wait(20);

        Assert.InRange(afterStart, 2, 10);
        Assert.Equal(afterStart, steps);

        Task CountAsync() => Task.FromResult(++steps);
    }

    long CountIdleBytes()
    {
        site.Wait(60);
        // A directory that has just changed by the real clock is read every time.
        foreach (var folder in site.World.Hosts.Select(host => host.Folder.Location))
        {
            Directory.SetLastWriteTimeUtc(folder, DateTime.UtcNow.AddMinutes(-1));
        }
        site.Wait(10);
        var before = GC.GetAllocatedBytesForCurrentThread();
        site.Wait(60);
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    void Register(int number)
    {
        var disk = $"{new Guid(number + 1, 0xd15, 0x4000, new byte[8])}";
        Ask(new CreateVolumeRequest(disk, Image: disk, 1 << 20, "raw", $"disk{number}"));
        var xml = GuestSite.Xml("", disk, os: "<os/>").Replace(">vm<", $">vm{number}<")
            .Replace(GuestSite.Uuid, $"{new Guid(number + 1, 0x777, 0x4000, new byte[8])}");
        site.Step(site.World.Spm, new Register($"vm{number}", Local(xml)));
    }

    string Local(string xml) => $"{site.Render(site.World.Spm, DomainXml.Parse(xml)).Root}";

    T Ask<T>(IPoolRequest<T> request) => site.World.Await(site.World.Spm.CallAsync(node => node.AskAsync(request)));
}
