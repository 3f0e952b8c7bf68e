using OvirtSpm.Coordination.Hosts;
using OvirtSpm.Formats.SpmVolume;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.References;
using OvirtSpm.Guests.Store;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.VolumeOps;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Guests.Tests;

/// <summary>H6 to H9 on two nodes. The tests make the hook's calls themselves, and write the files that QEMU and swtpm would.</summary>
public sealed class DefinitionTests : IDisposable
{
    const string Uuid = "11111111-2222-4333-8444-555555555555";

    readonly GuestWorld first = GuestWorld.Started();
    GuestWorld world;

    public DefinitionTests() => world = first;

    GuestHost A => world.Source;

    GuestHost B => world.Spm;

    public void Dispose() => first.Dispose();

    [Fact]
    public void H6_the_state_at_a_stop_reaches_the_next_host_and_a_refused_start_saves_nothing()
    {
        Register("first");
        Start(A);
        SetFirmware(B, "stale");
        Assert.Contains("is using it there", Assert.Throws<Refusal>(() => Start(B)).Message);
        Assert.Contains("could run twice", Assert.Throws<Refusal>(() => Step(B, new Begin("vm", Published(B)))).Message);
        Stop(B);
        Assert.Equal("first first", Stored(B));

        SetFirmware(A, "second");
        Stop(A);
        Assert.Equal(("stopped", "host2"), Listed());
        Start(B);
        Assert.Equal("second second", FirmwareOf(B));
    }

    [Fact]
    public void H6_a_running_guest_is_saved_within_ten_seconds_but_files_that_libvirt_deleted_are_not()
    {
        Register("first");
        Start(A);
        SetFirmware(A, "second");
        Wait(10);
        Assert.Equal("second second", Stored(B));
        Directory.Delete(A.Folder.Root, recursive: true);
        Stop(A);
        Assert.Equal("second second", Stored(B));
    }

    [Theory]
    [InlineData(true, "newer newer")]
    [InlineData(false, "unsaved unsaved")]
    public void H6_a_failed_host_keeps_its_files_only_if_the_guest_has_not_run_elsewhere(bool ranElsewhere, string expected)
    {
        Register("first");
        Start(A);
        LoseGuest(A);
        SetFirmware(A, "unsaved");
        Assert.Equal(("interrupted", "host2"), Listed());
        if (ranElsewhere)
        {
            Start(B);
            SetFirmware(B, "newer");
            Stop(B);
        }
        Wait(10);
        Start(A);
        Assert.Equal(expected, FirmwareOf(A));
    }

    [Fact]
    public void H6_a_host_that_still_believes_in_its_run_does_not_overwrite_the_next_one()
    {
        Register("first");
        Start(A);
        // In a directory, a host that was cut off keeps its attachments.
        world.Await(A.CallAsync(node => node.DeactivateAsync("db")));
        Start(B);
        SetFirmware(A, "stale");
        Wait(10);
        Assert.Contains("was started on 'host1'", string.Concat(world.Await(A.CallAsync(node => node.ReadStatusAsync())).Warnings));
        Stop(A);
        Assert.Equal(("first first", ("running", "host1")), (Stored(A), Listed()));
    }

    [Fact]
    [Trait("sweep", "sim")]
    public void H6_a_node_that_is_killed_at_any_step_of_a_start_or_stop_loses_no_state()
    {
        GuestWorld.ForEachStep((crashing, step) =>
        {
            world = crashing;
            Register("first");
            world.CrashAt(step, A.KillNode);
            var expected = "first first";
            _ = Record.Exception(() =>
            {
                Start(A);
                SetFirmware(A, "second");
                expected = "second second";
                Stop(A);
            });
            world.Settle();
            // The node notices by itself that the guest has stopped.
            Stop(A);
            Start(B);
            Assert.Equal(expected, FirmwareOf(B));
        });
    }

    [Fact]
    public void H7_a_torn_half_yields_the_older_one_and_two_refuse_the_start()
    {
        Register("first");
        Start(A);
        SetFirmware(A, "second");
        Stop(A);
        var xml = Published(B);
        Tear(half: 1);
        Assert.Equal("first first", Stored(B));
        Tear(half: 0);
        Assert.Contains("spm guest register vm", Assert.Throws<Refusal>(() => Start(B, xml)).Message);
        Stop(B);
        // H5: the published file stays.
        Assert.Equal(xml, Published(B));

        Step(A, new Register("vm", Xml()));
        Start(B);
        Assert.Equal("second second", FirmwareOf(B));
    }

    [Fact]
    public void H8_only_the_current_revision_starts()
    {
        Register("first");
        var old = Published(B);
        Assert.StartsWith("1-", Step(B, new Register("vm", old)).Guest!.Revision);
        Assert.StartsWith("2-", Step(A, new Register("vm", Xml("<vcpu>2</vcpu>"))).Guest!.Revision);
        foreach (var xml in new[] { old, old.Replace(MetadataEntries.Revision.NamespaceName, "urn:other") })
        {
            Assert.Contains("spm guest start vm", Assert.Throws<Refusal>(() => Start(B, xml)).Message);
            Stop(B);
        }
        Start(B, B.Folder.Read("vm.xml"));
        Stop(B);

        // The test's imager wipes only the first block of a volume.
        Tear(half: 0);
        Tear(half: 1);
        Step(A, new Unregister("vm"));
        Assert.Contains("is not registered", Assert.Throws<Refusal>(() => Start(B, old)).Message);
        Stop(B);
        Assert.StartsWith("1-", Step(A, new Register("vm", Xml("<vcpu>4</vcpu>"))).Guest!.Revision);
        Assert.Contains("outdated", Assert.Throws<Refusal>(() => Start(B, old)).Message);
    }

    [Fact]
    public void H9_no_request_for_disks_reads_or_changes_a_guest_volume()
    {
        Register("secret");
        const string Name = "vm.guest";
        var fresh = new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "cow", null);
        var volume = world.Await(B.CallAsync(node => node.AskAsync(new GetVolumeRequest(Name))));
        var (spm, clock) = ((VolumeOps.Terms.ILeadingPool)B.Attachments!.Host.Spm(), B.Attachments.Host.Clock);
        var departure = new DepartureRequest(Name, TestDomain.Uuid, $"1.{Guid.NewGuid():N}.1");
        IPoolRequest[] requests =
        [
            fresh with { Source = Name }, fresh with { Parent = volume.Image }, new DeleteVolumeRequest(volume.Volume[..8]),
            new VolumeChange.Rename("x") { Volume = Name }, new VolumeChange.MakeTemplate { Volume = Name },
            new VolumeChange.Set(Legality: "illegal") { Volume = Name }, new VolumeChange.CreateSnapshot("s", [Name]) { Volume = "db" },
            new ExtendVolumeRequest(1L << 30, null, null, null) { Volume = Name },
        ];
        Func<Node.Hosting.NodeService, Task<object>>[] calls =
        [
            .. requests.Select(request => (Func<Node.Hosting.NodeService, Task<object>>)(node => request.AskAsync(node))),
            async node => await node.ActivateAsync(Name, readOnly: true),
            async node => await node.Attachments!.AttachAsync(volume.Image, new()),
            async node => await node.GuestTasks!.PrepareMigrationAsync(Name),
            async _ => await spm.DownloadVolumeAsync(Name, new(TimeSpan.MaxValue, clock), default),
            async _ => await spm.UploadVolumeAsync(fresh with { Replaces = Name }, new(4096, TimeSpan.MaxValue, clock), null!, default),
            async _ => await spm.LeaveVolumeAsync(departure, departure.Request, new(TimeSpan.MaxValue, clock), default),
            async _ => await spm.LeaveVolumeAsync(departure, departure.Request, new(TimeSpan.MaxValue, clock) { Stays = true }, default),
        ];
        Assert.All(calls, call => Assert.Contains("is not a disk", Assert.Throws<Refusal>(() => world.Await(B.CallAsync(call))).Message));

        var (_, info) = GuestVolume();
        var arrival = new ImageOrigin.Arrival(Guid.NewGuid(), MovedVolume.Of(info), (_, _) => Task.CompletedTask);
        var wanted = new VolumeSpec(info.Uuid, info.Uuid, VolumeFormat.Raw, 4096, null, false);
        Assert.Throws<Refusal>(() => DomainRules.Admit(Formats.Domain.SpaceTags.Parse([]), wanted, arrival));
        Assert.Equal("db", Assert.Single(DiskSummary.Of(world.Await(B.CallAsync(node => node.AskAsync(new ListVolumesRequest()))))).Name);
    }

    [Fact]
    public void A_definition_that_is_leaving_the_domain_starts_no_guest()
    {
        Register("first");
        Step(B, new Leave("vm"));
        Assert.Contains("is moving", Assert.Throws<Refusal>(() => Start(A)).Message);
        Step(B, new Stay("vm"));
        Start(A);
    }

    [Theory]
    [InlineData("<source image", "<source file='/srv/vm.qcow2' other", "spm guest import vm")]
    [InlineData("<target", "<readonly/><target", "no writable disk")]
    [InlineData("d15cd15c", "00000000", "is in no domain")]
    [InlineData("<name>vm", "<name>../vm", "not 'vm'")]
    [InlineData("<target dev='vda'/>", "", "<target")]
    public void A_definition_that_other_hosts_cannot_use_is_refused(string part, string replacement, string cause) =>
        Assert.Contains(cause, Assert.Throws<Refusal>(() => Step(A, new Register("vm", Xml().Replace(part, replacement)))).Message);

    static string Xml(string more = "") => $"""
        <domain><name>vm</name><uuid>{Uuid}</uuid>{more}<os firmware='efi'/><devices><tpm><backend type='emulator'/></tpm>
        <disk device='disk'><driver name='qemu'/><source image='{GuestWorld.Disk}'/><target dev='vda'/></disk></devices></domain>
        """;

    static string[] FilesOf(GuestHost host) =>
    [
        $"{host.Folder.Root}/var/lib/libvirt/qemu/nvram/vm_VARS.fd",
        $"{host.Folder.Root}/var/lib/libvirt/swtpm/{Uuid}/tpm2/tpm2-00.permall",
    ];

    static string FirmwareOf(GuestHost host) => string.Join(' ', FilesOf(host).Select(File.ReadAllText));

    static void SetFirmware(GuestHost host, string content)
    {
        foreach (var file in FilesOf(host))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllText(file, content);
        }
    }

    void Register(string firmware)
    {
        SetFirmware(A, firmware);
        Step(A, new Register("vm", Xml()));
    }

    DefinitionStepReply Step(GuestHost host, DefinitionStep step) =>
        world.Await(host.CallAsync(node => node.Definitions!.StepAsync(step)));

    string Published(GuestHost host)
    {
        Step(host, new Find("vm"));
        return host.Folder.Read("vm.xml")!;
    }

    LibvirtReply Hook(GuestHost host, string operation, string xml) =>
        world.Await(host.CallAsync(node => node.Libvirt!.HookAsync(new(operation, xml))));

    void Start(GuestHost host, string? xml = null) =>
        Step(host, Model.GuestSite.After(Hook(host, "prepare", xml ??= Published(host)), "vm", xml));

    void Stop(GuestHost host)
    {
        host.Libvirt.Log("vm", "shutting down, reason=shutdown");
        Hook(host, "release", Xml());
    }

    /// <summary>Releases the disk without a last save, as fencing does.</summary>
    void LoseGuest(GuestHost host) => world.Await(host.CallAsync(async _ =>
    {
        await host.Attachments!.DetachAsync(Assert.Single(host.Attachments.List.All));
        return host;
    }));

    string Stored(GuestHost reader) => string.Join(' ',
        GuestArchive.Read(Step(reader, new Export("vm")).Data).Firmware.Files.Values.Select(System.Text.Encoding.UTF8.GetString));

    (string, string?) Listed() =>
        Assert.Single(world.Await(B.CallAsync(node => node.Definitions!.ListAsync())).Select(guest => (guest.State, guest.Host)));

    void Wait(int seconds)
    {
        var until = world.Scheduler.Now + TimeSpan.FromSeconds(seconds);
        world.RunUntil(() => world.Scheduler.Now >= until, "time to pass");
    }

    (VolumeOps.Devices.SegmentTable Table, VolumeInfo Volume) GuestVolume()
    {
        var domain = PoolDomain.OpenAsync(world.Lun).Result;
        var view = LunReader.ViewAsync(domain).Result;
        var volume = view.Find("vm.guest");
        return (domain.Devices.Table(view.Group, view.Group.Find(volume.Name)!), volume);
    }

    void Tear(int half)
    {
        var sector = GuestVolume().Table.FirstPiece(half * GuestRecord.HalfBytes + 512, 512);
        sector.Device.WriteAsync(sector.DeviceOffsetBytes, new byte[512]).AsTask().Wait();
    }
}
