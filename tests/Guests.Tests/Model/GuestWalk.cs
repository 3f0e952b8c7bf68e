using System.Xml.Linq;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Store;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Random steps of users, the guest and failures on two hosts. Any request may be refused, or lose its node.</summary>
sealed class GuestWalk
{
    readonly GuestSite site;
    readonly GuestWorld world;
    readonly GuestModel model;
    readonly TestChoice choice;
    readonly List<string> steps = [];

    GuestWalk(GuestSite site, ulong seed) => (this.site, world, model, choice) = (site, site.World, new(site), new(seed));

    Action<GuestHost>[] Steps =>
    [
        Start, Start, Start, Start, StartWithVirsh, Stop, Stop, WriteFirmware, WriteFirmware, WriteFirmware, Wait, Fence,
        Register, Register, RegisterFile, Edit, ExchangeDisk, EditFirmware, Undefine, Unregister, InstallNamesake, FailMigration,
        RegisterTypo, Unplug, RollBack, ListUsers, RenameAndBack,
    ];

    /// <returns>The violated rule and the steps that led to it; null if all rules held.</returns>
    public static string? Run(ulong seed, int count)
    {
        using var site = new GuestSite(seed);
        var walk = new GuestWalk(site, seed);
        try
        {
            walk.Run(count);
            return null;
        }
        catch (Xunit.Sdk.XunitException violated)
        {
            return $"seed {seed}: {violated.Message}\n  {string.Join("\n  ", walk.steps.TakeLast(25))}";
        }
    }

    void Run(int count)
    {
        Register(world.Source);
        for (var step = 0; step < count; step++)
        {
            var host = Pick(world.Hosts);
            Take(site.Stored() is null ? Register : Pick(Steps), host);
            model.Check();
        }
        Array.ForEach(world.Hosts, Fence);
        var last = Pick(world.Hosts);
        Undefine(last);
        var failure = Record.Exception(() =>
        {
            if (site.Stored() is null)
            {
                Register(last);
            }
            Start(last);
        });
        Assert.True(failure is null, $"H10: the guest does not start after fencing: {failure?.Message}");
        model.Check();
    }

    void Take(Action<GuestHost> step, GuestHost host)
    {
        steps.Add($"{step.Method.Name} on {host.Address}");
        var hasCrashed = false;
        if (choice.Pick(12, "crash") == 0)
        {
            world.CrashAt(1 + choice.Pick(6, "crash point"), () =>
            {
                hasCrashed = true;
                host.KillNode();
            });
        }
        try
        {
            step(host);
        }
        catch (Refusal refused)
        {
            steps[^1] += $": {refused.Message}";
        }
        world.CancelCrash();
        if (hasCrashed)
        {
            steps[^1] += " (its node was killed)";
            world.Settle();
            // The node notices by itself that a guest has stopped.
            foreach (var idle in world.Hosts.Where(one => one.Libvirt.Running is null))
            {
                site.Release(idle);
            }
        }
    }

    T Pick<T>(T[] all) => all[choice.Pick(all.Length, "step")];

    GuestHost Other(GuestHost host) => world.Hosts.Single(other => other != host);

    void Start(GuestHost host)
    {
        site.Step(host, new Define("vm"));
        StartWithVirsh(host);
    }

    void StartWithVirsh(GuestHost host)
    {
        if (host.Libvirt.Running is null && GuestSite.DefinedOn(host) is { } domain)
        {
            site.Boot(host, domain);
            var (expected, found) = (model.Expected, GuestSite.FirmwareOf(host));
            Assert.True(expected?.SequenceEqual(found) != false, $"H6: the guest has started with {string.Join(' ', found)}");
            // libvirt creates what is missing.
            Enumerable.Range(0, found.Length).Where(part => found[part] is null).ToList().ForEach(part => Write(host, part));
            model.Expected = GuestSite.FirmwareOf(host);
        }
    }

    void Stop(GuestHost host)
    {
        if (host.Libvirt.Running is not null)
        {
            site.Stop(host);
        }
    }

    void Fence(GuestHost host)
    {
        if (host.Libvirt.Running is not null)
        {
            world.CancelCrash();
            model.Expected = null;
            site.Fence(host);
        }
    }

    void Wait(GuestHost host) => site.Wait(host.Libvirt.Running is null ? 1 : 11);

    void WriteFirmware(GuestHost host)
    {
        if (host.Libvirt.Running is not null)
        {
            var part = choice.Pick(2, "part");
            model.Supersede(GuestSite.FirmwareOf(host)[part]);
            Write(host, part);
            model.Expected = GuestSite.FirmwareOf(host);
        }
    }

    void EditFirmware(GuestHost host)
    {
        if (host.Libvirt.Running is null)
        {
            Write(host, choice.Pick(2, "part"));
            model.ForgiveLosses();
            model.Expected = null;
        }
    }

    void Write(GuestHost host, int part)
    {
        var value = model.NewValue("firmware");
        ScriptedLibvirt.Write(GuestSite.FilesOf(host)[part], value);
        model.Need(value);
    }

    void Register(GuestHost host)
    {
        if (site.Stored() is null)
        {
            model.Expected = null;
            host = world.Hosts.FirstOrDefault(one => one.Libvirt.Running is not null) ?? host;
            if (GuestSite.DefinedOn(host) is null)
            {
                host.Libvirt.Undefine("vm");
                Define(host, DomainXml.Parse(GuestSite.Xml("", GuestSite.Disks[0])));
            }
        }
        site.Step(host, new Register("vm"));
    }

    void RegisterFile(GuestHost host)
    {
        site.Step(host, new Find("vm"));
        var (file, description) = (DomainXml.Parse(host.Folder.Read("vm.xml")!), model.NewValue("definition"));
        file.Root.SetElementValue("description", description);
        site.Step(host, new Register("vm", $"{file.Root}"));
        model.Need(description);
    }

    void RegisterTypo(GuestHost host)
    {
        site.Step(host, new Find("vm"));
        site.Step(host, new Register("vm", host.Folder.Read("vm.xml")!.Replace("<devices>", $"{ScriptedLibvirt.Typo}<devices>")));
    }

    /// <summary>The guest goes on running without its disk, so the pool must not hand that disk to a second run.</summary>
    void Unplug(GuestHost host)
    {
        if (host.Libvirt.Running is not null && host.Attachments!.List.All is [var attached, ..])
        {
            site.TryUnplug(host, $"{attached.Disk}");
        }
    }

    /// <summary>Returns to a backup of the present state, in which someone has changed the NVRAM's path.</summary>
    void RollBack(GuestHost host)
    {
        var backup = GuestArchive.Read(site.Step(host, new Export("vm")).Data);
        var forged = PortableXml.Edit(backup.Definition, copy => copy.Root.Element("os")!.SetElementValue("nvram", GuestModel.ForeignFile));
        var data = (backup with { Definition = forged }).Format();
        world.CancelCrash();
        site.Step(host, new BeginRollback("vm", data));
        site.Step(host, new EndRollback("vm", data));
    }

    /// <summary>As <c>virsh domrename</c> and <c>spm guest register</c> on the guest's last host. The other steps need the name.</summary>
    void RenameAndBack(GuestHost host)
    {
        if (site.Stored() is not { IsRunning: false } record || record.Host != host.Name || host.Libvirt.Running is not null)
        {
            return;
        }
        world.CancelCrash();
        site.Step(host, new Define("vm"));
        Rename(host, "vm", "other");
        Rename(host, "other", "vm");
    }

    void Rename(GuestHost host, string from, string to)
    {
        // libvirt keeps the path of the UEFI variables.
        var renamed = PortableXml.Edit(GuestSite.DefinedOn(host)!, copy =>
        {
            copy.Root.SetElementValue("name", to);
            copy.Root.Element("os")!.SetElementValue("nvram", GuestSite.FilesOf(host)[0][host.Folder.Root.Length..]);
        });
        host.Libvirt.Undefine(from);
        host.Libvirt.Define(renamed);
        site.MoveRecordToFirstHalf();
        var failure = Record.Exception(() => site.Step(host, new Register(to)));
        Assert.True(failure is null, $"the guest cannot be renamed to '{to}': {failure?.Message}");
    }

    void ListUsers(GuestHost host)
    {
        var used = site.Step(host, new Users("vm")).Users!.SelectMany(user => user.Disks).Select(disk => disk.Volume).ToList();
        var (stored, defined) = (site.Stored()!, GuestSite.DefinedOn(host));
        var isOutdated = defined is not null && PortableXml.RevisionOf(defined) is { } mark && mark[^12..] != stored.Revision[^12..];
        var texts = string.Concat(
            stored.Xml, isOutdated ? null : defined?.Root.Element("devices"), host.Libvirt.Running?.Root.Element("devices"));
        Assert.True(GuestSite.Disks.All(disk => used.Contains(disk) == texts.Contains(disk)),
            $"H15: the guest uses {string.Join(' ', used)}");
    }

    void Edit(GuestHost host)
    {
        if (GuestSite.DefinedOn(host) is { } domain)
        {
            Define(host, domain);
        }
    }

    void Define(GuestHost host, DomainXml domain)
    {
        var description = model.NewValue("definition");
        host.Libvirt.Define(site.Render(host, PortableXml.Edit(domain, copy => copy.Root.SetElementValue("description", description))));
        model.ForgiveLosses();
        model.Need(description);
    }

    /// <summary>As <c>spm guest detach</c> and <c>attach</c>, without a change to a running guest.</summary>
    void ExchangeDisk(GuestHost host)
    {
        site.Step(host, new Define("vm"));
        var disk = XElement.Parse(GuestSite.DiskXml("vda", Pick(GuestSite.Disks)));
        var changed = PortableXml.Edit(GuestSite.DefinedOn(host)!, copy => copy.Disks[0].Element.ReplaceWith(disk));
        host.Libvirt.Define(site.Render(host, changed));
        site.Step(host, new SetDisk("vm", ["vda"]));
    }

    void Undefine(GuestHost host)
    {
        if (host.Libvirt.Running is null)
        {
            host.Libvirt.Undefine("vm");
            GuestSite.FilesOf(host).Where(File.Exists).ToList().ForEach(File.Delete);
            model.ForgiveLosses();
        }
    }

    void Unregister(GuestHost host) => site.Step(host, new Unregister("vm"));

    /// <summary>Another guest gets the name, and with it the NVRAM's path.</summary>
    void InstallNamesake(GuestHost host)
    {
        if (host.Libvirt.Running is not null)
        {
            return;
        }
        Undefine(host);
        host.Libvirt.Define(DomainXml.Parse($"<domain><name>vm</name><uuid>{Guid.AllBitsSet}</uuid></domain>"));
        Write(host, part: 0);
        model.Expected = null;
        var before = GuestSite.FirmwareOf(host)[0];
        _ = Record.Exception(() => Pick<Action<GuestHost>>([Unregister, RegisterFile])(host));
        Assert.True(before == GuestSite.FirmwareOf(host)[0], "H11: another guest's variables were replaced");
        host.Libvirt.Undefine("vm");
    }

    /// <summary>The destination's files are overwritten, and the guest stays on its source.</summary>
    void FailMigration(GuestHost host)
    {
        if (Other(host).Libvirt.Running is not { } running)
        {
            return;
        }
        // The scripted source has no QEMU that could agree to a migration, so the disks are not attached.
        site.Step(host, new Arrive("vm", $"{running.Root}"));
        Array.ForEach(GuestSite.FilesOf(host), file => ScriptedLibvirt.Write(file, "blank"));
    }
}
