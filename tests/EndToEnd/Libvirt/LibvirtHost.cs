using System.Text.Json;
using OvirtSpm.Contracts;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Machines;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>A simulated machine with a node and a libvirtd of its own, whose QEMU runs as an unprivileged user.</summary>
sealed class LibvirtHost(SimulatedMachine machine, string address, string folder, string domain)
{
    public SimulatedMachine Machine => machine;

    public string Name => machine.Name;

    public string Uri => $"qemu+tcp://{address}/system";

    public string Address => address;

    /// <summary>How long a script may run before it counts as hung.</summary>
    public TimeSpan Patience { get; set; } = 3 * Hang.Limit;

    /// <summary>What the guest has written to its serial port on this host.</summary>
    public string Serial => File.Exists(SerialFile) ? Guest.BootSectorGuest.Said(SerialFile) : "";

    string SerialFile => $"{folder}/{Name}/serial";

    /// <param name="next">The location of a second storage domain.</param>
    public async Task StartAsync(int hostId, string? next = null)
    {
        await PrepareAsync();
        await DoAsync($$"""
            echo '{"lun":"{{domain}}","hostId":{{hostId}},"listen":"{{address}}:7400","sleep":"none","warmUp":false}' >/etc/spm/node.json
            """);
        var domains = new DomainHost(machine, folder);
        if (next is not null)
        {
            await DoAsync($"spm domain attach next --domain {next} --yes");
            await domains.StartAsync("gateway", "next");
        }
        await Task.WhenAll(StartNodeAsync(), StartLibvirtAsync());
        await (next is null ? JoinedAsync() : domains.ReadyAsync(address));
        await DoAsync("spm libvirt setup");
    }

    /// <summary>Configures libvirt, but not the node.</summary>
    public async Task PrepareAsync()
    {
        // The capability cache is shared, because probing QEMU is most of libvirtd's start.
        await DoAsync($$"""
            mkdir -p /run/guest /var/log/libvirt /var/cache/libvirt /etc/libvirt /etc/spm {{folder}}/{{Name}} {{folder}}/cache
            chmod 777 {{folder}}/{{Name}}
            mount --bind {{folder}}/{{Name}} /run/guest
            mount --bind {{folder}}/cache /var/cache/libvirt
            for place in /sys/fs/cgroup /etc/libvirt /var/log/libvirt; do mount -t tmpfs -o mode=755 none $place; done
            # libvirt probes QEMU again at every request if root can open /dev/kvm and its own user cannot.
            cp -ax /dev /run/dev; rm -f /run/dev/kvm; umount -l /dev; mount --bind /run/dev /dev
            # libvirt clears the environment of its hooks.
            [ -z "$DOTNET_ROOT" ] || { mkdir -p /etc/dotnet; rm -f /etc/dotnet/install_location*; }
            [ -z "$DOTNET_ROOT" ] || echo "$DOTNET_ROOT" >/etc/dotnet/install_location
            # libvirt counts the users of a local file only among daemons that agree on the boot time, which it otherwise estimates.
            echo '[2] [00000] [~~  ] [reboot  ] [~   ] [    ] [0.0.0.0] [2020-01-01T00:00:00,000000+00:00]' | utmpdump -r >/run/utmp
            getent passwd libvirt-qemu >/dev/null || useradd --system --user-group libvirt-qemu
            printf '%s\n' 'cgroup_controllers = [ ]' 'stdio_handler = "file"' 'security_driver = "none"' >/etc/libvirt/qemu.conf
            printf '%s\n' 'auth_unix_rw = "none"' 'auth_tcp = "none"' 'listen_tls = 0' 'listen_tcp = 1' \
                'host_uuid = "{{Guid.NewGuid()}}"' >/etc/libvirt/libvirtd.conf
            printf '%s\n' '192.0.2.1 hosta' '192.0.2.2 hostb' >>/etc/hosts
            """);
    }

    /// <summary>Returns without waiting for its host id.</summary>
    public Task StartNodeAsync() => DoAsync($"spm node >>{folder}/{Name}.log 2>&1 </dev/null & echo $! >/run/node.pid");

    public Task JoinedAsync() =>
        UntilAsync("the node holds its host id", "curl -fs --unix-socket /run/spm/api.sock http://localhost/healthz");

    public Task KnowsTheSpmAsync() => NodeCluster.WaitAsync($"{Name} knows the SPM and the state of every host", async () =>
        await GetAsync<HostReply[]>("hosts") is var hosts
        && hosts.Any(host => host.Role == "spm") && hosts.All(host => host.State == "live"));

    public async Task StartLibvirtAsync()
    {
        await DoAsync($"libvirtd --listen >>{folder}/{Name}.log 2>&1 </dev/null &");
        await UntilAsync("libvirtd responds", "virsh list");
    }

    /// <param name="program"><c>node</c>, <c>libvirtd</c> or <c>qemu</c>.</param>
    public static string Pid(string program) => program == "qemu" ? "$(cat /run/libvirt/qemu/vm.pid)" : $"$(cat /run/{program}.pid)";

    /// <summary>Returns when the program has exited.</summary>
    public Task KillAsync(string program, string signal = "KILL") => DoAsync(
        $"pid={Pid(program)}; kill -{signal} $pid; while [ -e /proc/$pid ]; do sleep 0.02; done");

    public async Task<CliResult> TypeAsync(string line)
    {
        var running = machine.TypeAsync($"{DomainHost.Patient} LIBVIRT_DEFAULT_URI=qemu:///system; unset http_proxy; {line}");
        try
        {
            return await running.WaitAsync(Patience);
        }
        catch (TimeoutException)
        {
            var processes = Hang.Describe($"/proc/{machine.Init}/root/proc");
            throw new TimeoutException($"{Name}$ {line}\nhas not ended after {Patience}; {processes}");
        }
    }

    public async Task<string> DoAsync(string line) => (await TypeAsync($"set -e\n{line}")).Succeeded().Output.Trim();

    public async Task RefusedAsync(string line, params string[] words) => (await TypeAsync(line)).Failed(words);

    public Task UntilAsync(string what, string condition) =>
        NodeCluster.WaitAsync($"{Name}: {what}", async () => (await TypeAsync(condition)).ExitCode == 0);

    /// <summary>Without the start of a .NET process.</summary>
    public async Task<T> GetAsync<T>(string route) => JsonSerializer.Deserialize<T>(
        await DoAsync($"curl -fsS --unix-socket /run/spm/api.sock http://localhost/v1/{route}"), WireJson.Options)!;

    public async Task<string> StateAsync() =>
        (await TypeAsync("virsh domstate vm")).Output.Trim() is { Length: > 0 } state ? state : "shut off";

    public Task WatchesAsync(int disks = 1) => NodeCluster.WaitAsync($"{Name} watches {disks} disks", async () =>
        await GetAsync<GuestReply[]>("guests") is [{ State: "running" } guest]
            && guest.Disks.Count(disk => disk.State is "quiet" or "full") == disks);
}
