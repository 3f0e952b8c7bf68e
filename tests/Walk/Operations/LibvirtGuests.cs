using System.Diagnostics;
using System.Xml.Linq;

namespace OvirtSpm.Walk.Operations;

/// <summary>Starts and migrates guests with virsh. Only the hook and the nodes activate and release their disks.</summary>
static class LibvirtGuests
{
    public static void Prepare(Operator user)
    {
        foreach (var host in user.Pool.Hosts.Where(host => host.Libvirt is not null))
        {
            Retry.Run($"set up libvirt on {host}", () => user.Spm("libvirt setup", host));
        }
    }

    /// <summary>One attempt, which first removes what an earlier one has left.</summary>
    public static Vm Start(Operator user, Host host, int number, List<Disk> disks)
    {
        var (libvirt, name) = (host.Libvirt!, Vm.NameOf(number));
        var file = $"tmp/{name}.xml";
        Destroy(host, name);
        libvirt.Undefine(name);
        File.WriteAllText(file, Definition(name));
        libvirt.Virsh($"define {file}");
        disks.ForEach(disk => user.Spm($"guest attach {name} {disk}", host));
        var domain = XElement.Parse(libvirt.Virsh($"dumpxml {name}"));
        PlaceDisks(domain, user.Pool.Layout.IoThreads);
        File.WriteAllText(file, $"{domain}");
        libvirt.Virsh($"define {file}");
        libvirt.Virsh($"start --paused {name}");
        var vm = Find(host, number) ?? throw new Retry($"{name} has exited");
        vm.Boot(disks.Count);
        libvirt.Virsh($"resume {name}");
        return vm;
    }

    /// <summary>One attempt.</summary>
    /// <returns>The guest on the destination, or null if it has died.</returns>
    public static Vm? Migrate(Operator user, Vm source, Host host)
    {
        var powerCuts = host.PowerCuts;
        // libvirt takes a local directory for unshared storage.
        void WithVirsh() => source.Host.Libvirt!.Virsh(
            $"migrate --live --persistent --undefinesource --unsafe {source.Name} {host.Libvirt!.Uri} tcp://{host.Address}");
        void WithNodes() => user.Spm($"guest migrate {source.Name} --to {host}", source.Host);
        var usesNodes = source.Number % 2 == 1 && user.Pool.HasOption("guest migrate", "--timeout");
        var failed = Retry.Try(usesNodes ? WithNodes : WithVirsh);
        if (failed is not null)
        {
            user.AwaitEndOfFailure();
            Retry.Run($"the migration of {source.Name} ends", () => Settle(source, host));
            if (!source.HasExited)
            {
                throw failed;
            }
        }
        Vm? target = null;
        Retry.Run($"find {source.Name} on {host}", () => target = Find(host, source.Number));
        if (target is null && host.PowerCuts != powerCuts)
        {
            source.Stop(Libc.Sigkill);
        }
        return target;
    }

    /// <summary>Leaves at most one QEMU. If libvirt does not know how a migration has ended, it leaves that to the operator.</summary>
    static void Settle(Vm source, Host host)
    {
        var (from, to, name) = (source.Host.Libvirt!, host.Libvirt!, source.Name);
        Retry.Unless(source.HasExited || !from.HasJob(name), "the source has a job");
        if (ProcessOf(host, name) is not null)
        {
            var state = to.StateOf(name);
            Retry.Unless(!to.HasJob(name), $"the destination has a job, and is {state}");
            if (state is not ("paused (migrating)" or "paused (starting up)"))
            {
                Destroy(source.Host, name);
                Retry.Unless(source.HasExited, "the source has not exited");
                return;
            }
            if (source.HasExited)
            {
                to.Virsh($"resume {name}");
                return;
            }
            Destroy(host, name);
        }
        if (!source.HasExited && from.StateOf(name) is "paused (migrating)" or "paused (unknown)")
        {
            from.Virsh($"resume {name}");
        }
    }

    static void Destroy(Host host, string name)
    {
        if (ProcessOf(host, name) is not null)
        {
            host.Libvirt!.Virsh($"destroy {name}");
        }
    }

    static Vm? Find(Host host, int number) =>
        ProcessOf(host, Vm.NameOf(number)) is { } process ? new Vm(host, number, hasIoThreads: false, _ => process) : null;

    static Process? ProcessOf(Host host, string name)
    {
        try
        {
            return Process.GetProcessById(int.Parse(File.ReadAllText($"{host.Home}/run/libvirt/qemu/{name}.pid")));
        }
        catch (Exception absent) when (absent is IOException or ArgumentException or FormatException)
        {
            return null;
        }
    }

    static string Definition(string name) => $"""
        <domain type='qemu'>
          <name>{name}</name><memory unit='MiB'>16</memory><iothreads>{Vm.MaxDisks}</iothreads>
          <os><type arch='x86_64' machine='pc'>hvm</type><loader type='rom'>{Path.GetFullPath("tmp/firmware")}</loader></os>
          <cpu mode='custom' check='none'><model>486</model></cpu>
          <features><tcg><tb-cache unit='MiB'>1</tb-cache></tcg></features>
          <devices><controller type='usb' model='none'/><memballoon model='none'/></devices>
          <commandline xmlns='http://libvirt.org/schemas/domain/qemu/1.0'>
            {string.Concat(Vm.DriverOptions($"/run/guests/{name}").Select(option => $"<arg value='{option}'/>"))}
          </commandline>
        </domain>
        """;

    /// <summary>Puts each disk where the guest's driver expects it.</summary>
    static void PlaceDisks(XElement domain, bool hasIoThreads)
    {
        foreach (var (number, disk) in domain.Element("devices")!.Elements("disk").Index())
        {
            disk.Element("address")!.SetAttributeValue("slot", new VirtioSlot(number).PciSlot);
            disk.Element("driver")!.SetAttributeValue("iothread", hasIoThreads ? number + 1 : null);
        }
    }
}
