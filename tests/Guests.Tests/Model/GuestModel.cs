using System.Text;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Records;
using OvirtSpm.Guests.Store;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>What must hold after each step of a <see cref="GuestWalk"/>. Each firmware value and each description is unique.</summary>
sealed class GuestModel(GuestSite site)
{
    readonly HashSet<string> needed = [];
    int values;

    /// <summary>The firmware state that the next start must have; null after anything that allows another one.</summary>
    public string?[]? Expected { get; set; }

    /// <summary>A file of the host that archives name as their NVRAM.</summary>
    public const string ForeignFile = "/srv/foreign";

    /// <param name="kind"><c>firmware</c> or <c>definition</c>.</param>
    public string NewValue(string kind) => $"{kind}-{++values}";

    public void Need(string value) => needed.Add(value);

    /// <summary>The guest has written over a value, so every copy of it may go.</summary>
    public void Supersede(string? value) => needed.Remove(value ?? "");

    /// <summary>A user has overwritten or deleted something, and is responsible for what was only there.</summary>
    public void ForgiveLosses() => needed.IntersectWith(Present(site.Stored()));

    public void Check()
    {
        var record = site.Stored();
        Assert.True(site.World.Hosts.Any(host => host.Libvirt.Running is null), "H10: the guest runs on both hosts");
        foreach (var lost in needed.Except(Present(record)))
        {
            Assert.Fail($"{(lost.StartsWith("firmware", StringComparison.Ordinal) ? "H11" : "H12")}: {lost} has vanished");
        }
        Assert.False(record?.Xml.Contains(ScriptedLibvirt.Typo) == true, "H16: the pool has XML that libvirt rejects");
        Assert.False(site.World.Hosts.Any(host => File.Exists(host.Folder.Root + ForeignFile)), "H17: an archive has chosen a path");
    }

    HashSet<string> Present(GuestRecord? record)
    {
        var archives = site.World.Hosts.SelectMany(GuestSite.KeptOn).ToList();
        if (record is not null)
        {
            archives.Add(new GuestArchive(DomainXml.Parse(record.Xml), FirmwareState.Of(record)));
        }
        var definitions = site.World.Hosts.SelectMany(host => host.Libvirt.Defined).Concat(archives.Select(one => one.Definition));
        return
        [
            .. site.World.Hosts.SelectMany(GuestSite.FirmwareOf).OfType<string>(),
            .. archives.SelectMany(one => one.Firmware.Files.Values).Select(Encoding.UTF8.GetString),
            .. definitions.Select(domain => (string?)domain.Root.Element("description") ?? ""),
        ];
    }
}
