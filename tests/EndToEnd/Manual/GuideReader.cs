using System.Text.RegularExpressions;
using OvirtSpm.EndToEnd.Libvirt;
using OvirtSpm.EndToEnd.Machines;

namespace OvirtSpm.EndToEnd.Manual;

/// <summary>Types a guide's commands on two simulated hosts in their order, and compares the output with what the guide shows.</summary>
/// <remarks>The hosts have no systemd, terminal, SSH or device-mapper, and their guests have no operating system.</remarks>
sealed class GuideReader(LibvirtPool pool, bool isLun) : IAsyncDisposable
{
    /// <summary>These commands would act on the real machine, or need hardware.</summary>
    const string NotRun = @"^(apt|\./spm|mount|iscsiadm|multipath|modprobe|nvme|systemctl) ";

    /// <summary>These work only with what the simulated hosts and their folder contain.</summary>
    const string Run = @"^(spm|virsh|virt-install|qemu-system-x86_64|curl|echo 0|dd|e2fsck|debugfs|tar|gpg|mkdir|mv|install|\(umask)\b";

    const string Prompts = "^spm (init|join|domain attach|disk delete|guest delete|snapshot revert) (?!.*--yes)";

    readonly List<(string Start, Func<LibvirtHost, string, Task<string>> Action)> special = [];

    public LibvirtPool Pool => pool;

    /// <summary>Starts the hosts and their libvirt, with two empty LUNs or directories.</summary>
    public static async Task<GuideReader> StartAsync(bool isLun)
    {
        var pool = await LibvirtPool.StartBareAsync(isLun ? "block" : "file");
        try
        {
            await Task.WhenAll(pool.A.PrepareAsync(), pool.B.PrepareAsync());
            await Task.WhenAll(pool.A.StartLibvirtAsync(), pool.B.StartLibvirtAsync());
            await pool.A.DoAsync($"cd {pool.Folder}; {(isLun ? "truncate -s 50G" : "mkdir")} WWID WWID2");
            return new GuideReader(pool, isLun);
        }
        catch
        {
            await pool.DisposeAsync();
            throw;
        }
    }

    /// <summary>Does something else for the commands that begin with this text. The action gets the adapted command.</summary>
    public void On(string start, Func<LibvirtHost, string, Task<string>> action) => special.Add((start, action));

    /// <summary>Runs a script on the same host before the commands that begin with this text.</summary>
    public void Before(string start, string script) => On(start, (host, command) => DoAsync(host, $"{script}\n{command}"));

    public void Skip(string start) => On(start, (_, _) => Task.FromResult(""));

    public async Task CreatePoolAsync()
    {
        await TypeAsync("spm init --domain /dev/mapper/WWID");
        await TypeAsync("spm join --domain /dev/mapper/WWID # on host2");
    }

    /// <summary>Starts the guest <c>db</c> on the first host. Its disk has an ext4 partition with the file /etc/fstab.</summary>
    /// <remarks>As in a file system that is mounted, the file's current content is only in the journal.</remarks>
    public async Task CreateGuestAsync()
    {
        await DoAsync(pool.A, """
            mkdir -p files/etc; echo 'an older line' >files/etc/fstab; echo 'the lost line' >block; truncate -s 4K block
            mke2fs -q -t ext4 -b 4096 -d files ext4.raw 100M
            printf 'jo\njw -b %s block\njc\n' "$(debugfs -R 'bmap /etc/fstab 0' ext4.raw 2>/dev/null)" | debugfs -w -f - ext4.raw
            truncate -s 128M db.raw; dd if=ext4.raw of=db.raw bs=64K seek=16 conv=sparse,notrunc
            spm disk import db.raw --format raw --name db
            """);
        await DoAsync(pool.A, isLun
            ? $"{IdleGuest.Install} --name db --disk none --print-xml | virsh define /dev/stdin; spm guest attach db db; virsh start db"
            : $"{IdleGuest.Install} --name db --disk $(spm disk info db --print virt-install),bus=virtio");
        await pool.A.WatchesAsync();
    }

    public async Task FollowAsync(string guide, string? heading = null)
    {
        var examples = ManualSection.Examples($"guides/{guide}.md", heading);
        Assert.NotEmpty(examples);
        foreach (var example in examples)
        {
            await RunAsync(example);
        }
    }

    public Task TypeAsync(string line) => RunAsync(Example.Parse(line));

    /// <returns>Both stdout and stderr.</returns>
    public Task<string> DoAsync(LibvirtHost host, string script) =>
        host.DoAsync($"set -o pipefail; cd {pool.Folder}; export GNUPGHOME=/run/gpg; mkdir -p -m 700 /run/gpg; exec 2>&1\n{script}");

    public DomainHost Services(LibvirtHost host) => new(host.Machine, pool.Folder);

    public ValueTask DisposeAsync() => pool.DisposeAsync();

    async Task RunAsync(Example example)
    {
        LibvirtHost[] hosts = example.Comment switch { "on every host" => [pool.A, pool.B], "on host2" => [pool.B], _ => [pool.A] };
        foreach (var host in hosts)
        {
            var action = special.Find(one => example.Command.StartsWith(one.Start, StringComparison.Ordinal)).Action ?? RunAsync;
            var printed = await action(host, Adapt(example.Command));
            TestContext.Current.TestOutputHelper?.WriteLine($"{host.Name}$ {example.Command}\n{printed}");
            example.AssertShows(printed);
        }
    }

    public async Task<string> RunAsync(LibvirtHost host, string command)
    {
        switch (command.Split(' '))
        {
            case ["spm", ("init" or "join") and var verb, ..]:
                var timeouts = verb == "init" ? "--io-timeout 2 --watchdog-timeout 0" : "";
                await DoAsync(host, $"{command} --watchdog none {timeouts}");
                await StartNodeAsync(host);
                await host.KnowsTheSpmAsync();
                return "";
            case ["systemctl", "stop", "spm-node"]:
                await host.KillAsync("node", "TERM");
                return "";
            case ["systemctl", "start", "spm-node"]:
                await StartNodeAsync(host);
                return "";
            case ["virsh", "destroy", var guest]:
                await host.DoAsync($"virsh destroy {guest}");
                await host.UntilAsync("the guest's disks are released", $"! spm disk list | grep ' {guest}  *{host.Name} '");
                return "";
            case ["spm", "guest", "stop", _]:
                return await DoAsync(host, $"{command} --force");
            case ["spm", "doctor"]:
                // It rightly complains about the missing services.
                return await DoAsync(host, $"{command} || [ $? = 1 ]");
            case var _ when Regex.IsMatch(command, NotRun):
                return "";
            default:
                Assert.Matches(Run, command);
                return await DoAsync(host, command);
        }
    }

    public Task StartNodeWithoutWaitingAsync(LibvirtHost host) =>
        host.DoAsync($"export SPM__WARMUP=false SPM__SLEEP=none SPM__DEVICES__0='{pool.Folder}/WWID*'\n"
            + $"spm node >>{pool.Folder}/{host.Name}.log 2>&1 </dev/null & echo $! >/run/node.pid");

    async Task StartNodeAsync(LibvirtHost host)
    {
        await StartNodeWithoutWaitingAsync(host);
        await host.JoinedAsync();
    }

    string Adapt(string command)
    {
        command = Regex.Replace(command, "(?<=[ >])/(dev/mapper|srv|root|offsite|var/tmp|(?=backup))/?", $"{pool.Folder}/")
            .Replace("/usr/share/doc/ovirt-spm/examples", Clone.At("packaging"))
            .Replace("qemu+ssh://host2/system", $"--unsafe {pool.B.Uri} tcp://{pool.B.Address}")
            .Replace("virt-install --name db --memory 2048 --osinfo debian11", $"{IdleGuest.Install.Replace("--import ", "")} --name db")
            .Replace("--print virt-install)", "--print virt-install),bus=virtio")
            .Replace("host1", pool.A.Name).Replace("host2", pool.B.Name);
        return Regex.IsMatch(command, Prompts) ? $"{command} --yes" : command;
    }
}
