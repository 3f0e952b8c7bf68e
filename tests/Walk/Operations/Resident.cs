using System.Collections.Concurrent;

namespace OvirtSpm.Walk.Operations;

/// <summary>A guest that is marked for restarts, on a disk that is not in the model. After a failure, only the SPM starts it.</summary>
sealed class Resident(Pool pool)
{
    const string Name = "resident";

    public static readonly (string Command, string Word) Feature = ("guest register", "--restart");

    public static readonly Operation[] All =
    [
        new("mark", Mark) { Needs = Platform.Libvirt, Requires = Feature },
        new("stop-and-start", StopAndStart) { Needs = Platform.Libvirt, Requires = ("guest", "stop"), Locks = [Name] },
    ];

    /// <summary>The hosts that have run it since the last check, and until when each may be fenced for that.</summary>
    readonly ConcurrentDictionary<Host, TimeSpan> mayFenceUntil = [];

    /// <summary>Its QEMU at the last check. Null while the guest does not exist.</summary>
    Qemu? current;

    public Host? Host => current?.Host;

    public int Restarts { get; private set; }

    public static bool Owns(Volume volume) => volume.Alias is Name or $"{Name}.guest";

    public bool MayFence(Host host) => Transcript.Elapsed < mayFenceUntil.GetValueOrDefault(host);

    /// <summary>Runs throughout the walk, so that it also finds a second QEMU that is gone before the next check.</summary>
    public void Watch()
    {
        for (; ; Thread.Sleep(500))
        {
            Find().ForEach(qemu => mayFenceUntil.TryAdd(qemu.Host, TimeSpan.Zero));
            foreach (var host in mayFenceUntil.Keys.Where(host => host.IsCutOff))
            {
                // The host may return between the SPM's last probe and the agent's action.
                mayFenceUntil[host] = Transcript.Elapsed + 2 * pool.IoTimeout;
            }
        }
    }

    /// <summary>Creates the guest if it does not exist, and waits until it runs exactly once.</summary>
    public void Check(Operator user)
    {
        if (current is null)
        {
            Create(user);
        }
        Retry.Run($"{Name} runs exactly once", () =>
        {
            var qemu = Find().SingleOrDefault() ?? throw new Retry("it has no QEMU");
            var state = qemu.Host.Libvirt!.StateOf(Name);
            Retry.Unless(state.StartsWith("running", StringComparison.Ordinal), $"it is {state} on {qemu.Host}");
            if (current is not null && qemu != current)
            {
                Transcript.Add($"# {Name} was restarted on {qemu.Host} after a failure of {current.Host}");
                // H25: this renews its attempts, so that the next failure meets neither their limit nor their interval.
                user.Spm($"guest start {Name}", qemu.Host);
                Restarts++;
            }
            current = qemu;
        });
        pool.Hosts.FindAll(host => host != Host).ForEach(host => mayFenceUntil.TryRemove(host, out _));
    }

    /// <summary>No failure may be active.</summary>
    public void Remove(Operator user)
    {
        Retry.Run($"stop {Name}", () => Find().ForEach(qemu => qemu.Host.Libvirt!.Virsh($"destroy {Name}")));
        DefinitionOperations.Unregister(user, Name);
        user.Delete(Pool.Main, Owns);
        current = null;
        mayFenceUntil.Clear();
    }

    /// <summary>A guest whose host fails in between is restarted as soon as it has the mark again.</summary>
    static void Mark(Operator user)
    {
        user.Finish($"guest register {Name} --restart off");
        if (user.Random.OneIn(2))
        {
            user.AwaitEndOfFailure();
        }
        user.Finish($"guest register {Name} --restart on");
    }

    static void StopAndStart(Operator user)
    {
        user.Finish($"guest set {Name} --order {user.Random.Next(10)}");
        user.Finish($"guest stop {Name} --force");
        user.Finish($"guest discard-memory {Name}");
        user.AwaitEndOfFailure();
        var (resident, host) = (user.Pool.Resident!, user.AnyHost);
        Retry.Run($"start {Name}", () => user.Spm($"guest start {Name}", host));
        resident.current = resident.Find().SingleOrDefault() ?? resident.current;
    }

    static bool IsQemu(int process)
    {
        try
        {
            return File.ReadAllText($"/proc/{process}/cmdline").Contains($"\0-name\0guest={Name},", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }

    void Create(Operator user)
    {
        const byte Halt = 0xF4;
        var firmware = Path.GetFullPath($"tmp/{Name}.rom");
        File.WriteAllBytes(firmware, [.. Enumerable.Repeat(Halt, 64 << 10)]);
        user.Finish($"volume create --size {8 * MiB} --uuid {Guid.NewGuid()} --alias {Name} --domain main");
        File.WriteAllText($"tmp/{Name}.xml", $"""
            <domain type='qemu'>
              <name>{Name}</name><uuid>{Guid.NewGuid()}</uuid><memory unit='MiB'>16</memory>
              <os><type arch='x86_64' machine='pc'>hvm</type><loader type='rom'>{firmware}</loader></os>
              <features><tcg><tb-cache unit='MiB'>1</tb-cache></tcg></features>
              <devices>
                <disk><source image='{user.Find(Pool.Main, Name)!.Image}'/><target dev='vda' bus='virtio'/></disk>
                <controller type='usb' model='none'/><memballoon model='none'/>
              </devices>
            </domain>
            """);
        var host = user.AnyHost;
        user.Finish($"guest register {Name} --file tmp/{Name}.xml --restart on");
        Retry.Run($"start {Name}", () => user.Spm($"guest start {Name}", host));
    }

    /// <summary>Asks the kernel, and not libvirt or the nodes.</summary>
    List<Qemu> Find()
    {
        var found = pool.Hosts.SelectMany(host => host.Processes().Where(IsQemu).Select(process => new Qemu(host, process))).ToList();
        // The hosts are not searched at one instant.
        found.RemoveAll(qemu => !IsQemu(qemu.Process));
        Fault.Unless(found.Count <= 1, $"{Name} runs more than once: {string.Join(", ", found)}");
        return found;
    }

    sealed record Qemu(Host Host, int Process);
}
