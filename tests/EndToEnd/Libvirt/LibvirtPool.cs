using System.Diagnostics;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Guest;
using OvirtSpm.EndToEnd.Machines;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>Two hosts with libvirt, and the domain <c>vm</c>, which writes and verifies the disk <c>db</c> all the time.</summary>
sealed class LibvirtPool(string kind, string? second) : IAsyncDisposable
{
    readonly string folder = Directory.CreateDirectory($"/var/tmp/spm-libvirt-{Guid.NewGuid():N}").FullName;
    readonly List<SimulatedMachine> machines = [];
    int uncounted;

    public LibvirtHost A { get; private set; } = null!;

    public LibvirtHost B { get; private set; } = null!;

    public string Folder => folder;

    /// <summary>The writes that the guest has seen acknowledged.</summary>
    public int Writes => (A.Serial + B.Serial).Count(said => said == '.') + uncounted;

    /// <param name="kind"><c>block</c>: a file as the LUN, served over NBD. <c>file</c>: a directory.</param>
    /// <param name="second">The kind of a further storage domain, <c>next</c>.</param>
    public static Task<LibvirtPool> StartAsync(string kind, string? second = null) => StartAsync(kind, second, isBare: false);

    /// <summary>Starts only the machines, without storage, nodes or libvirtd.</summary>
    public static Task<LibvirtPool> StartBareAsync(string kind) => StartAsync(kind, null, isBare: true);

    static async Task<LibvirtPool> StartAsync(string kind, string? second, bool isBare)
    {
        foreach (var tool in new[] { "libvirtd", "virsh", "virt-install", "qemu-system-x86_64", "curl" })
        {
            Assert.SkipUnless(CliTool.Exists(tool), $"{tool} is not installed");
        }
        var pool = new LibvirtPool(kind, second);
        try
        {
            await pool.StartAsync(isBare);
            return pool;
        }
        catch
        {
            await pool.DisposeAsync();
            throw;
        }
    }

    /// <summary>Creates the disk and the domain as the manual says, and starts the guest on <see cref="A"/>.</summary>
    public async Task InstallAsync()
    {
        await File.WriteAllBytesAsync($"{folder}/boot", VerifyingGuest.BootDisk(0, 1));
        await CreateGuestAsync();
        await WritesOnAsync(A);
    }

    /// <summary>The same for the boot code that is in the file <c>boot</c>.</summary>
    /// <param name="prepare">Commands for the new disk.</param>
    public Task CreateGuestAsync(string prepare = "") =>
        A.DoAsync($"""
            spm volume create --size 224M --alias db {(second is null ? "" : "--domain main")}
            {prepare}
            install="virt-install --name vm --memory 32 --osinfo generic --virt-type qemu --machine pc --import --noautoconsole
                --nonetworks --graphics none --controller usb,model=none --serial file,path=/run/guest/serial
                --xml ./devices/serial/source/@append=on
                --channel unix,target.type=virtio,target.name=org.qemu.guest_agent.0 --disk device=cdrom,bus=ide
                --disk {folder}/boot,bus=virtio,target=vda,readonly=on,boot.order=1"
            {(kind == "file" ? "$install --disk $(spm volume info db --print virt-install),bus=virtio,boot.order=2" : """
                $install --print-xml | virsh define /dev/stdin
                spm guest attach vm db
                virt-xml vm --edit target=vdb --disk boot.order=2
                virsh start vm
                """)}
            """);

    /// <remarks>libvirt takes a local directory for unshared storage.</remarks>
    public string Migrate(LibvirtHost to, string options = "") =>
        $"virsh migrate --live {(kind == "file" || second == "file" ? "--unsafe" : "")} {options} vm {to.Uri} tcp://{to.Address}";

    /// <summary>Waits for further writes on the host. The guest has never read wrong data or seen an error.</summary>
    public async Task WritesOnAsync(LibvirtHost host, int more = 20)
    {
        var before = host.Serial.Length;
        await NodeCluster.WaitAsync($"the guest writes on {host.Name}", () => Task.FromResult(host.Serial.Length >= before + more));
        Assert.DoesNotContain(A.Serial + B.Serial, said => said != '.');
    }

    /// <summary>No volume is active on any other host.</summary>
    public Task ActiveOnlyOnAsync(LibvirtHost? host) =>
        NodeCluster.WaitAsync($"volumes are active on {host?.Name ?? "no host"}", async () =>
        (await A.GetAsync<VolumeReply[]>("volumes")).SelectMany(volume => volume.ActiveOn).ToList() is var users
        && (host is null ? users is [] : users.TrueForAll(user => user.Contains(host.Name, StringComparison.Ordinal))
            && users.Exists(user => !user.Contains("read-only", StringComparison.Ordinal))));

    /// <summary>Returns when the first host sees that the second is dead.</summary>
    public async Task PowerOffSecondHostAsync()
    {
        using var init = Process.GetProcessById(int.Parse(B.Machine.Init));
        init.Kill();
        await NodeCluster.WaitAsync("hostb is dead", async () =>
            (await A.GetAsync<HostReply[]>("hosts")).Any(host => host is { Name: "hostb", State: "dead" }));
    }

    /// <summary>Asserts that a volume holds the guest's writes up to one point.</summary>
    public async Task<int> WritesInAsync(string volume)
    {
        await A.DoAsync($"rm -f {folder}/raw; spm volume export {volume} {folder}/raw --format raw");
        return VerifyingGuest.WritesIn([$"{folder}/raw"]);
    }

    /// <summary>Of a guest that has stopped: no acknowledged write is lost. Its next start continues after the last one.</summary>
    public async Task VerifyAsync()
    {
        await ActiveOnlyOnAsync(null);
        await VerifyWritesAsync("db");
    }

    public async Task VerifyWritesAsync(string volume)
    {
        var found = await WritesInAsync(volume);
        Assert.InRange(found, Writes, Writes + 1);
        uncounted += found - Writes;
        await File.WriteAllBytesAsync($"{folder}/boot", VerifyingGuest.BootDisk(found, 1));
    }

    /// <summary>For writes on a destination whose guest then resumed on the source, and repeated them.</summary>
    public void Discount(int writes) => uncounted -= writes;

    public async ValueTask DisposeAsync()
    {
        foreach (var machine in machines)
        {
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"--- {machine.Name}\n{string.Join('\n', machine.Log.Split('\n').Where(IsRelevant))}");
            await machine.DisposeAsync();
        }
        Directory.Delete(folder, recursive: true);
    }

    static bool IsRelevant(string line) => !line.StartsWith("{\"audit", StringComparison.Ordinal)
        && !Array.Exists(["ethtool", "/dev/kvm", "/dev/mem", "dmi/id", "system bus", "dnsmasq", "cgroup", " info : ", "mapper/control"],
            line.Contains);

    Task CreateAsync(string type, string domain) => A.DoAsync(
        (type == "file" ? $"mkdir {domain}; spm domain create --kind file"
            : $"truncate -s 12G {domain}; spm domain create --extent-size 4M")
        + $" --domain {domain} --io-timeout 2 --watchdog-timeout 0");

    async Task StartAsync(bool isBare)
    {
        machines.Add(await SimulatedMachine.StartAsync("hosta", folder));
        machines.Add(await SimulatedMachine.StartAsync("hostb", folder));
        await SimulatedMachine.ConnectAsync(machines[0], "192.0.2.1", machines[1], "192.0.2.2");
        var domain = $"{folder}/pool";
        (A, B) = (new(machines[0], "192.0.2.1", folder, domain), new(machines[1], "192.0.2.2", folder, domain));
        if (isBare)
        {
            return;
        }
        var next = second is null ? null : $"{folder}/next";
        await Task.WhenAll(CreateAsync(kind, domain), next is null ? Task.CompletedTask : CreateAsync(second!, next));
        await Task.WhenAll(A.StartAsync(1, next), B.StartAsync(2, next));
        await NodeCluster.WaitAsync("both hosts know the SPM and each other", async () =>
            (await A.GetAsync<StatusReply>("status")).LeaderId is not null && (await B.GetAsync<StatusReply>("status")).LeaderId is not null
            && (await A.GetAsync<HostReply[]>("hosts")).Concat(await B.GetAsync<HostReply[]>("hosts")).Count(host =>
                host.Kind == "node") >= 4);
    }
}
