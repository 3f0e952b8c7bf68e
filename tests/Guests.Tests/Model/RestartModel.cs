using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Definitions;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Two hosts with a power switch that receive restarted guests. The guest <c>vm</c> has 1 GiB, and runs on the second.</summary>
sealed class RestartModel : IDisposable
{
    public RestartModel(bool isMarked = true, ulong seed = 1, Action<GuestWorld>? prepare = null)
    {
        Site = new GuestSite(GuestWorld.Started(seed, world =>
        {
            world.Power = new ScriptedPower(world);
            Array.ForEach(world.Hosts, host => host.ReceivesGuests = true);
            prepare?.Invoke(world);
        }));
        foreach (var host in World.Hosts)
        {
            host.Libvirt.Hook = domain => RunHookAsync(host, domain);
        }
        var xml = GuestSite.Xml("", GuestSite.Disks[0]).Replace("<devices>", "<memory unit='GiB'>1</memory><devices>");
        Home.Libvirt.Define(Site.Render(Home, DomainXml.Parse(xml)));
        Site.Step(Home, new(DefinitionAction.Register, "vm") { Restart = isMarked });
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

    public IEnumerable<string> RunsOn => World.Hosts.Where(host => host.Libvirt.Running is not null).Select(host => host.Name);

    public void Dispose() => Site.Dispose();

    /// <summary>As <c>spm guest start</c>.</summary>
    public DefinitionReply Start(GuestHost host) => World.Await(host.CallAsync(node => node.Definitions!.StartAsync("vm")));

    public DefinitionReply Mark(GuestHost host, bool isMarked) =>
        Site.Step(host, new(DefinitionAction.Register, "vm") { Restart = isMarked }).Guest!;

    public void Pass(int seconds) => World.Scheduler.Run(World.Scheduler.Now + TimeSpan.FromSeconds(seconds), () =>
    {
        Assert.True(RunsOn.Count() < 2, "H10: the guest runs on both hosts");
        return false;
    });

    /// <summary>The warnings with this code that the running nodes have.</summary>
    public List<WarningReply> Warnings(string code) =>
        [.. World.Hosts.SelectMany(host => host.Service?.GuestOperations!.Warnings ?? []).Where(warning => warning.Code == code)];

    public string WhyDown() => Assert.Single(Warnings(ProblemCode.GuestInterrupted)).Text;

    /// <summary>The guest shuts down while its node does not run.</summary>
    public void StopWithoutNode(GuestHost host)
    {
        var domain = host.Libvirt.Running!;
        host.Libvirt.Exit();
        HostRun.NoteUnsavedStop(host.Folder, domain, host.Boot);
    }

    public void SetMaintenance(GuestHost host) =>
        World.Await(host.CallAsync(node => node.Hosts.SetPreferencesAsync(new HostWishesRequest(null, Maintenance: true))));

    /// <summary>Does what libvirt and the hook's script do around a start.</summary>
    async Task RunHookAsync(GuestHost host, DomainXml domain)
    {
        var (node, xml, mark) = (host.Service!, $"{domain.Root}", $"{host.Folder.Root}/run/libvirt/spm/vm.starting");
        Starts.Add(host.Name);
        await BeforeHook(host);
        ScriptedLibvirt.Write(mark, "");
        try
        {
            var reply = await node.Libvirt!.HookAsync(new("prepare", xml));
            await node.Definitions!.StepAsync(new(reply.Next!.Value, GuestSite.Uuid, xml));
            if (StartsFail)
            {
                throw Refusal.Conflict("virsh refused: Cannot access storage file '/srv/tools.img'");
            }
        }
        catch (Refusal)
        {
            await node.Libvirt!.HookAsync(new("release", xml));
            throw;
        }
        File.Delete(mark);
    }
}
