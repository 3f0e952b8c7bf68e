using OvirtSpm.Contracts;
using OvirtSpm.Files.Tests;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Files.Hosting;
using OvirtSpm.Workflows.Ovirt;

namespace OvirtSpm.SpmNode.Tests.Ovirt;

/// <summary>Which VMs a domain's OVF stores yield, and which of them are refused.</summary>
public sealed class OvirtSiteTests : IAsyncLifetime
{
    static readonly OvfSample web = new OvfSample(1, "web").WithDisk(1, "web_Disk1"), db = new OvfSample(2, "db").WithDisk(2, "db_Disk1");

    OvirtShare share = null!;

    public async ValueTask InitializeAsync()
    {
        share = await OvirtShare.CreateAsync("LOCALFS");
        share.AddChain(1, 1);
        share.AddChain(2, 1);
    }

    public ValueTask DisposeAsync()
    {
        share.Dispose();
        return default;
    }

    [Theory]
    [InlineData("intact", "renamed")]
    [InlineData("unfinished", "web")]
    [InlineData("truncated", "web")]
    [InlineData("zeroed header", "web")]
    [InlineData("garbage", "web")]
    public async Task The_newest_definition_in_a_valid_store_counts(string state, string expected)
    {
        var newer = OvfSample.Store(web with { Name = "renamed", Settings = "<Generation>2</Generation>" });
        newer.AsSpan(1024, state is "zeroed header" or "garbage" ? 512 : 0).Fill((byte)(state == "garbage" ? 'x' : 0));
        share.AddStore(8, OvfSample.Store(web with { Settings = "<ExportDate>2030/01/01 00:00:00</ExportDate>" }));
        share.AddStore(9, state == "truncated" ? newer[..2000] : newer, state == "unfinished" ? "false" : "true");
        var before = share.Snapshot();

        var site = await ReadAsync();

        Assert.Equal((expected, state == "intact" ? 0 : 1), (Assert.Single(site.Vms).Name, site.Domains[0].Warnings.Count));
        Assert.Equal(before, share.Snapshot());
    }

    [Theory]
    [InlineData("not well-formed")]
    [InlineData("has a DTD")]
    [InlineData("larger than")]
    [InlineData("too deeply")]
    [InlineData("direct LUN 3600a")]
    [InlineData("shareable")]
    [InlineData("in domain 00000000")]
    [InlineData("--new-tpm")]
    [InlineData("stateless")]
    [InlineData("previewed")]
    [InlineData("host device")]
    [InlineData("vGPU")]
    [InlineData("SR-IOV")]
    [InlineData("x86-64")]
    [InlineData("cannot name")]
    [InlineData("2 top volumes")]
    [InlineData("unusable volume")]
    public async Task One_VM_is_refused_with_its_cause_and_without_its_password(string cause)
    {
        share.AddChain(3, 2);
        share.AddLayer(3, 3, 1);
        share.AddLayer(4, 1, 0, "LEGALITY=ILLEGAL");
        object broken = cause switch
        {
            "not well-formed" => $"{db}".Replace(OvfSample.Password, $"&{OvfSample.Password};"),
            "has a DTD" => $"{db}".Replace("?>", "?><!DOCTYPE a [<!ENTITY b 'c'>]>"),
            "larger than" => db with { Settings = new string(' ', 33 << 20) },
            "too deeply" => db with { Settings = string.Concat(Enumerable.Repeat("<Name>", 100_000)) },
            "direct LUN 3600a" => db.WithDisk(5, "raw", attributes: "ovf:lun_id='3600a'"),
            "shareable" => db.WithDisk(5, "quorum", attributes: "ovf:shareable='true'"),
            "in domain 00000000" => db.WithDisk(5, "far", domain: $"{Guid.Empty}"),
            "--new-tpm" => db.With(0, "tpm", "tpm"),
            "stateless" => db with { Settings = "<IsStateless>true</IsStateless>" },
            "previewed" => db with { Snapshots = OvfSample.Snapshot(1, "", "PREVIEW") },
            "host device" => db.With(0, "hostdev", "pci_0000_01_00_0"),
            "vGPU" => db with { Settings = $"<PredefinedProperties>mdev_type={OvfSample.Password}</PredefinedProperties>" },
            "SR-IOV" => db.WithNic(1, "fast", "<rasd:ResourceSubType>5</rasd:ResourceSubType>"),
            "x86-64" => db with { System = "rhel_7_ppc64" },
            "cannot name" => db with { Name = "../db" },
            _ => db.WithDisk(cause == "2 top volumes" ? 3 : 4, "data"),
        };
        share.AddStore(9, OvfSample.Store([(db.Id, $"{broken}"), (web.Id, $"{web}")]));

        var site = await ReadAsync();

        Assert.Empty(site.Select([" WEB "])[0].Problems);
        var report = VmReport.Of(site.Select([$"{db.Id}"])[0], site.Names);
        Assert.Contains(cause, Assert.Single(report.Problems));
        Assert.DoesNotContain(OvfSample.Password, $"{report}");
    }

    [Fact]
    public async Task A_VM_in_two_domains_is_listed_once_and_a_template_not_at_all()
    {
        using var other = await OvirtShare.CreateAsync("LOCALFS");
        var (second, template) = (Guid.NewGuid(), db with { Settings = $"<TemplateId>{db.Id}</TemplateId>" });
        other.AddChain(5, 1);
        Array.ForEach([share, other], one => one.AddStore(9, OvfSample.Store(web.WithDisk(5, "far", domain: $"{second}"), template)));

        var site = new OvirtSite(
            [(await ReadAsync()).Domains[0], await new DirectoryPlace(other.Path).ReadOvirtAsync() with { Domain = second }], false);

        Assert.Empty(Assert.Single(site.Vms).Problems);
        Assert.Equal([Guid.Parse(OvfSample.Domain), second], site.Vms[0].Disks.Select(disk => disk.Domain));
        Assert.Throws<Refusal>(() => site.Select(["db"]));
    }

    [Fact]
    public async Task Names_are_unique_and_the_disk_is_the_real_top_of_a_chain_that_is_newer_than_the_OVF()
    {
        share.AddChain(1, 5);
        var snapshots = OvfSample.Snapshot(1, "a/b@c") + OvfSample.Snapshot(2, "a/b@c") + OvfSample.Snapshot(3, new string('ü', 300));
        share.AddStore(9, OvfSample.Store(
            new OvfSample(1, "web") { Snapshots = snapshots }.WithDisk(1, "os", layers: 4), db.WithDisk(3, "os").WithDisk(4, "old")));

        var site = await ReadAsync();

        Assert.Equal(["db_Disk1", "db-os", "db-old"], site.Vms[0].Vm!.Disks.Select(site.Names.Of));
        var changes = site.Names.ChangesOf(site.Vms[1].Vm!, site.Vms[1].Disks[0]).ToList();
        Assert.Equal(["web-os", "web-os@a_b_c", "web-os@a_b_c-2", $"web-os@{new string('ü', 16)}", "web-os@01040000"],
            changes.Select(change => DiskAlias.Of(change.Description!)));
        Assert.Equal(($"{OvfSample.Volume(1, 5)}", 1577836800L), (changes[0].Volume, changes[1].SnapshotTime));
        Assert.Contains(site.Vms[1].Notes, note => note.Contains("older than the chain"));
    }

    [Theory]
    [InlineData("down", null)]
    [InlineData("up", "does not record it as down")]
    [InlineData("damaged status", "does not record it as down")]
    [InlineData("no disk", "no writable disk")]
    [InlineData("read-only disk", "no writable disk")]
    [InlineData("unplugged disk", "no writable disk")]
    [InlineData("direct LUN", "no writable disk")]
    [InlineData("hosted engine", "hosted engine")]
    public async Task Only_a_VM_that_is_down_and_has_a_writable_disk_here_is_among_all(string state, string? reason)
    {
        var bare = new OvfSample(2, "db");
        var vm = state switch
        {
            "no disk" => bare,
            "read-only disk" => bare.WithDisk(2, "a", attributes: "ovf:read-only='true'"),
            "unplugged disk" => bare.WithDisk(2, "a", item: "<IsPlugged>false</IsPlugged>"),
            "direct LUN" => bare.WithDisk(5, "a", attributes: "ovf:lun_id='3600a'"),
            "hosted engine" => db with { Settings = "<Origin>6</Origin>" },
            _ => db,
        };
        var metadata = $$$"""{"VM Status":{"{{{(state == "up" ? db.Id : web.Id)}}}":1}}""";
        share.AddStore(8, OvfSample.Store(vm));
        share.AddStore(9, OvfSample.Store([(vm.Id, $"{vm}")], state == "damaged status" ? "{" : metadata));

        var review = Assert.Single((await ReadAsync()).Vms);

        Assert.Equal(reason is null, review.SkipReason is null);
        Assert.Equal(reason is null ? 0 : 1, review.Notes.Count(note => note.Contains(reason ?? "--all")));
    }

    [Theory]
    [InlineData("web", true)]
    [InlineData("db", false)]
    public async Task A_UEFI_VM_is_refused_if_another_guest_has_left_variables_under_its_name(string owner, bool isRefused)
    {
        var file = $"/var/lib/libvirt/qemu/nvram/{owner}_VARS.fd";
        var host = new TargetHost(true, ["pc", "q35"], ["vga", "vnc"], ["ovirtmgmt"], []) { HasFile = path => path == file };
        share.AddStore(8, OvfSample.Store(web with { Settings = "<BiosType>2</BiosType>" }));
        async Task<List<string>> ProblemsAsync(string defined)
        {
            var site = await ReadAsync();
            new VmImport(site.Vms[0], site.Names, host, new Dictionary<Guid, Api.Client.NodeClient>()).Plan(defined, []);
            return site.Vms[0].Problems;
        }

        Assert.Equal(isRefused, (await ProblemsAsync("")).Exists(problem => problem.StartsWith(file, StringComparison.Ordinal)));
        // Once the VM is imported, the file is its own.
        Assert.Empty(await ProblemsAsync($"{web.Id}"));
    }

    async Task<OvirtSite> ReadAsync() => new([await new DirectoryPlace(share.Path).ReadOvirtAsync()], allowsNewTpm: false);
}
