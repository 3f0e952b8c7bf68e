using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Runs;
using OvirtSpm.Monitor.Guests;
using OvirtSpm.Node.Hosting;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Two hosts with a power switch that receive restarted guests. The guest <c>vm</c> has 1 GiB, and runs on the second.</summary>
sealed class RestartModel : IDisposable
{
    public RestartModel(bool isMarked = true, ulong seed = 1, Action<GuestWorld>? prepare = null, string devices = "")
    {
        Site = new GuestSite(GuestWorld.Started(seed, world =>
        {
            world.Power = new ScriptedPower(world);
            Array.ForEach(world.Hosts, host => host.ReceivesGuests = host.FollowsLibvirt = true);
            prepare?.Invoke(world);
        }));
        foreach (var host in World.Hosts)
        {
            host.Libvirt.Hook = domain => RunHookAsync(host, domain);
            host.Libvirt.Release = domain => ReleaseAsync(host, domain);
        }
        var xml = GuestSite.Xml("", GuestSite.Disks[0]).Replace("<devices>", $"<memory unit='GiB'>1</memory><devices>{devices}");
        Home.Libvirt.Define(Site.Render(Home, DomainXml.Parse(xml)));
        Site.Step(Home, new Register("vm", Restart: isMarked));
        Start(Home);
        Pass(40);
    }

    public GuestSite Site { get; }

    public GuestWorld World => Site.World;

    /// <summary>The host on which the guest runs at first.</summary>
    public GuestHost Home => World.Source;

    /// <summary>The other host, which is the first SPM.</summary>
    public GuestHost Other => World.Spm;

    public List<string> Fenced => World.Power!.Fenced;

    /// <summary>QEMU fails after the hook has succeeded.</summary>
    public bool StartsFail { get; set; }

    /// <summary>Runs when libvirt has been asked for a start, and before it calls the hook.</summary>
    public Func<GuestHost, Task> BeforeHook { get; set; } = _ => Task.CompletedTask;

    /// <summary>The hosts whose libvirt was asked to start the guest, in order.</summary>
    public List<string> Starts { get; } = [];

    /// <summary>The nodes that are waiting for such a start.</summary>
    public HashSet<SimProcess> Starting { get; } = [];

    /// <summary>While it is set, <see cref="Pass"/> checks what the hosts say.</summary>
    public Surfaces? Surfaces { get; set; }

    public IEnumerable<string> RunsOn => World.Hosts.Where(host => host.Libvirt.Running is not null).Select(host => host.Name);

    public void Dispose() => Site.Dispose();

    /// <summary>As <c>spm guest start</c>.</summary>
    public DefinitionReply Start(GuestHost host, bool force = false) =>
        World.Await(host.CallAsync(node => node.GuestControl!.StartAsync("vm", new(force))));

    /// <summary>As <c>spm guest stop</c>.</summary>
    public DefinitionReply Stop(GuestHost host, bool force = false) => Await(host, node => node.GuestControl!.StopAsync("vm", new(force)));

    /// <summary>As <c>spm guest set</c>.</summary>
    public DefinitionReply Set(GuestHost host, GuestSettingsRequest settings) =>
        World.Await(host.CallAsync(node => node.GuestControl!.SetAsync("vm", settings)));

    public DefinitionReply Mark(GuestHost host, bool isMarked) =>
        Site.Step(host, new Register("vm", Restart: isMarked)).Guest!;

    public void Pass(int seconds)
    {
        Surfaces?.Restart();
        World.Scheduler.Run(World.Scheduler.Now + TimeSpan.FromSeconds(seconds), () =>
        {
            Assert.True(RunsOn.Count() < 2, "H10: the guest runs on both hosts");
            Surfaces?.Check();
            return false;
        });
    }

    /// <summary>Each start takes longer than the SPM waits for its reply.</summary>
    public void SlowStartsDown() => BeforeHook = host => Task.Delay(TimeSpan.FromSeconds(15), host.Attachments!.Host.Clock);

    /// <summary>The warnings with this code that the running nodes have.</summary>
    public List<WarningReply> Warnings(string code) =>
        [.. World.Hosts.SelectMany(host => host.Service?.GuestParts!.Warnings ?? []).Where(warning => warning.Code == code)];

    public string WhyDown() => Assert.Single(Warnings(ProblemCode.GuestInterrupted)).Text;

    /// <summary>The guest's QEMU ends, and libvirt calls the hook, whether or not the node runs.</summary>
    /// <inheritdoc cref="ScriptedLibvirt.Exit"/>
    /// <param name="told">The hook's last argument.</param>
    public void End(GuestHost host, string? reason, string told = "-")
    {
        var domain = host.Libvirt.Exit(reason)!;
        NoteEnd(host, domain, told);
        var release = host.CallAsync(node => node.Libvirt!.HookAsync(new("release", $"{domain.Root}")));
        World.Scheduler.Run(World.Scheduler.Now + TimeSpan.FromMinutes(1), () => release.IsCompleted);
        _ = release.Exception;
    }

    /// <summary>Ends a run that ends at a reboot too, as the first one of virt-install does.</summary>
    /// <param name="qemusReason">The reason of QEMU's SHUTDOWN event; null if the node misses that.</param>
    public void EndFirstRun(GuestHost host, string? qemusReason)
    {
        host.Libvirt.Run(PortableXml.Edit(host.Libvirt.Running!, copy => copy.Root.SetElementValue("on_reboot", "destroy")));
        if (qemusReason is not null)
        {
            host.Qemu?.Kill();
            host.Qemu = new ScriptedQemu(World, host, "running");
            Site.Wait(10);
            Assert.True(World.Await(host.CallAsync(_ => Task.FromResult(host.Session!.Raise(new GuestEvent.ShutDown(qemusReason))))));
        }
        End(host, RunEnd.Shutdown);
    }

    /// <summary>As <c>virsh managedsave</c>.</summary>
    public void Save(GuestHost host)
    {
        ScriptedLibvirt.Write(host.Libvirt.SaveFileOf("vm"), $"{host.Libvirt.Running!.Root}");
        End(host, RunEnd.Saved);
    }

    /// <summary>As <c>spm guest discard-memory</c>.</summary>
    public DiscardMemoryReply DiscardMemory(GuestHost host) => Await(host, node => node.GuestControl!.DiscardMemoryAsync("vm"));

    /// <summary>The guest's row in the list of that host.</summary>
    public DefinitionReply Listed(GuestHost host) => Assert.Single(Await(host, node => node.Definitions!.ListAsync()));

    /// <summary>systemd has libvirt-guests stop the guest, and then switches the machine off.</summary>
    public void ShutDown(GuestHost host, string reason = "shutdown")
    {
        host.IsStopping = true;
        if (host.Libvirt.Running is not null && reason == RunEnd.Saved)
        {
            Save(host);
            Pass(3);
        }
        else if (host.Libvirt.Running is not null)
        {
            End(host, reason);
            Pass(3);
        }
        host.PowerOff();
    }

    /// <summary>As <c>virsh migrate</c>, until both hosts have a QEMU.</summary>
    public void BeginMigration(GuestHost source, GuestHost destination)
    {
        source.Qemu?.Kill();
        source.Qemu = new ScriptedQemu(World, source, "running") { Migration = "active" };
        Site.Wait(10);
        Site.Step(destination, new Define("vm"));
        var arriving = GuestSite.DefinedOn(destination)!;
        ScriptedLibvirt.Write(destination.Libvirt.StartingMark, "");
        Site.Hook(destination, "migrate", $"{arriving.Root}");
        Site.Boot(destination, arriving);
        destination.Qemu = new ScriptedQemu(World, destination, "inmigrate") { Migration = "active" };
        File.Delete(destination.Libvirt.StartingMark);
        Site.Wait(10);
    }

    public void CompleteMigration(GuestHost source, GuestHost destination)
    {
        source.Qemu!.MigrateTo(destination.Qemu!);
        World.RunUntil(() => destination.IsWriter, "the switchover");
        End(source, RunEnd.Migrated);
    }

    public void SetMaintenance(GuestHost host) =>
        World.Await(host.CallAsync(node => node.Hosts.SetPreferencesAsync(new HostWishesRequest(null, Maintenance: true))));

    static void NoteEnd(GuestHost host, DomainXml domain, string told = "-")
    {
        host.Qemu?.Kill();
        RunEnd.Note(host.Folder, domain, host.Boot, () => host.IsStopping, told);
    }

    static async Task ReleaseAsync(GuestHost host, DomainXml domain)
    {
        NoteEnd(host, domain);
        await host.Service!.Libvirt!.HookAsync(new("release", $"{domain.Root}"));
    }

    /// <summary>Allows for a request that waits for minutes.</summary>
    public T Await<T>(GuestHost host, Func<NodeService, Task<T>> request)
    {
        var reply = host.CallAsync(request);
        World.Scheduler.Run(World.Scheduler.Now + TimeSpan.FromMinutes(5), () => reply.IsCompleted);
        return World.Await(reply);
    }

    /// <summary>Does what libvirt and the hook's script do around a start.</summary>
    async Task RunHookAsync(GuestHost host, DomainXml domain)
    {
        var (node, xml, mark) = (host.Service!, $"{domain.Root}", host.Libvirt.StartingMark);
        Starts.Add(host.Name);
        var process = host.Process;
        Starting.Add(process);
        await BeforeHook(host);
        Starting.Remove(process);
        ScriptedLibvirt.Write(mark, "");
        try
        {
            var reply = await node.Libvirt!.HookAsync(new("prepare", xml));
            await node.Definitions!.StepAsync(GuestSite.After(reply, GuestSite.Uuid, xml));
            if (StartsFail)
            {
                throw Refusal.Conflict("virsh refused: Cannot access storage file '/srv/tools.img'");
            }
        }
        catch (Refusal)
        {
            await ReleaseAsync(host, domain);
            throw;
        }
        finally
        {
            File.Delete(mark);
        }
    }
}
