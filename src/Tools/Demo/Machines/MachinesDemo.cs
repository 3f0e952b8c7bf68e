using System.Diagnostics;
using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Tools.Demo.Machines;

/// <summary>Compares ten VMs created from one template on local storage with the same ten on shared storage.</summary>
static class MachinesDemo
{
    const int Machines = 10;
    const long SharedBytes = 2L << 30, FastBytes = 4L << 30, NeededBytes = 2L << 30;

    /// <summary>Set in the child process, which has a private mount namespace so that no mounts remain however it exits.</summary>
    const string Inside = "SPM_DEMO_MOUNTS";

    /// <returns>The exit code: 0 only if all checks passed.</returns>
    public static async Task<int> RunAsync(string kind, DemoOptions options, CancellationToken stop)
    {
        if (options.Lun is { } given)
        {
            throw Refusal.Invalid(
                $"--domain {given} applies only to the other kinds: this demo creates its own disks, as files in TMPDIR or in --keep.");
        }
        if (Native.geteuid() != 0)
        {
            throw Refusal.Unavailable("this demo mounts its own file systems: run it as root.");
        }
        if (Environment.GetEnvironmentVariable(Inside) is null)
        {
            return await RunInNamespaceAsync(stop);
        }
        IDemoView view = new PlainView();
        // Remove leftover directories before volume groups: a dmeventd that lvm2 started keeps a killed run's mounts until their mount
        // points are removed.
        Leftovers.Remove(view.Report);
        if (kind == LocalDomain.Thin)
        {
            if (DeviceMapper.TryOpen() is null)
            {
                throw Refusal.Unavailable("this kernel has no device-mapper, which LVM needs: run the demo on a host or in a virtual machine that has it. '--kind btrfs' shows the same here.");
            }
            await FastThin.RemoveLeftoversAsync(view.Report);
        }
        using var run = RunDirectory.Create(options.Keep, NeededBytes);
        var summary = await RunAsync(kind, view, run, stop);
        if (options.Json)
        {
            Output.WriteJson(summary);
        }
        else
        {
            summary.Print();
        }
        return summary.Passed ? 0 : 1;
    }

    /// <summary>Runs the same command again in a private mount namespace.</summary>
    static async Task<int> RunInNamespaceAsync(CancellationToken stop)
    {
        var start = new ProcessStartInfo("unshare", ["--mount", "--propagation", "private", "setpriv", "--pdeathsig", "TERM", "--", Environment.ProcessPath!, .. Environment.GetCommandLineArgs()[1..]]);
        start.Environment[Inside] = "1";
        using var process = Process.Start(start)!;
        await process.WaitForExitAsync(stop);
        return process.ExitCode;
    }

    static async Task<MachinesSummary> RunAsync(string kind, IDemoView view, RunDirectory run, CancellationToken stop)
    {
        view.Report("creating the shared storage and a template on it");
        using var shared = await SharedStorage.CreateAsync(Path.Combine(run.Data, "shared.img"), run.At("shared"), SharedBytes);
        var template = $"{shared.Path}/template.qcow2";
        await HostTool.RunAsync("qemu-utils", "qemu-img", "create", "-q", "-f", "qcow2", template, "1G");
        await MachineLoad.WriteTemplateAsync(template, stop);

        Environment.SetEnvironmentVariable("SPM_KEPT", run.At("kept"));
        var disk = Attach(Path.Combine(run.Data, "disk.img"));
        await using var fast = await (kind == LocalDomain.Thin ? FastThin.CreateAsync(run, disk) : FastBtrfs.CreateAsync(run, disk));
        var loads = new List<Load>();

        view.Report($"{Machines} machines, conventional layout: template and disks on the shared storage");
        loads.Add(await shared.CountAsync("template, disks and homes", () => OverlaysAsync(shared.Path, shared.Path, template, stop)));
        view.Report("the same with their disks on this host");
        loads.Add(await shared.CountAsync("template and homes", () => OverlaysAsync(shared.Path, fast.Folder, template, stop)));

        await using var pool = fast.Domain.Open();
        await pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", $"file://{template}", "qcow2", "template"), stop: stop);
        var began = Stopwatch.GetTimestamp();
        var fetch = await shared.CountAsync("the single fetch", () => pool.AskAsync(new FetchTemplateRequest("template"), stop: stop));
        var fetched = Stopwatch.GetElapsedTime(began);
        view.Report($"the template is on this host, after {fetched.TotalSeconds:0.0} s");
        began = Stopwatch.GetTimestamp();
        var machines = await Task.WhenAll(Enumerable.Range(1, Machines).Select(number => pool.AskAsync(new CreateVolumeRequest($"{Guid.NewGuid()}", null, 0, "raw", $"vm{number}", Parent: "template"), stop: stop)));
        var created = Stopwatch.GetElapsedTime(began);
        view.Report($"{Machines} machines created in {created.TotalSeconds:0.00} s");
        var own = (await Task.WhenAll(machines.Select(machine => pool.AskAsync(new GetVolumeRequest(machine.Volume), stop: stop)))).Sum(machine => machine.OwnBytes ?? 0);
        var facts = new List<VerifiedFact> { await fast.SnapshotsAsync(Machines) };

        var local = await shared.CountAsync("homes", async () =>
        {
            foreach (var (machine, number) in machines.Select((machine, number) => (machine, number)))
            {
                var active = await pool.ActivateAsync(machine.Volume, readOnly: false, stop);
                await MachineLoad.RunAsync(number, active.Socket, "raw", Home(shared.Path, number), stop);
            }
        });
        facts.Add(new VerifiedFact("qemu-io", $"{Machines} machines read back the template's data and their own writes", true));
        loads.Add(new Load("homes, and the single fetch", fetch.Requests + local.Requests, fetch.Bytes + local.Bytes));
        loads.Add(local);

        facts.Add(await fast.CheckAsync());
        await HostTool.RunAsync("mount", "umount", shared.Path);
        return new MachinesSummary(kind, Machines, Math.Round(fetched.TotalSeconds, 3), Math.Round(created.TotalSeconds, 3), own, loads, facts);
    }

    static LoopDevice Attach(string file)
    {
        using (var image = File.OpenHandle(file, FileMode.CreateNew, FileAccess.Write))
        {
            RandomAccess.SetLength(image, FastBytes);
        }
        return LoopDevice.Attach(file, 512, writable: true);
    }

    /// <summary>The conventional layout, for comparison: each VM is a qcow2 overlay on the template.</summary>
    static async Task OverlaysAsync(string shared, string place, string template, CancellationToken stop)
    {
        for (var number = 0; number < Machines; number++)
        {
            var disk = $"{place}/overlay.qcow2";
            await HostTool.RunAsync("qemu-utils", "qemu-img", "create", "-q", "-f", "qcow2", "-b", template, "-F", "qcow2", disk);
            await MachineLoad.RunAsync(number, disk, "qcow2", Home(shared, number), stop);
            File.Delete(disk);
        }
    }

    static string Home(string shared, int number)
    {
        var home = $"{shared}/home{number}";
        using var file = File.OpenHandle(home, FileMode.Create, FileAccess.Write);
        RandomAccess.SetLength(file, 16 << 20);
        return home;
    }
}
