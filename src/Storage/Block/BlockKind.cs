using System.CommandLine;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Storage.Block.Commands;
using OvirtSpm.Storage.Block.Hosting;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Setup;
using OvirtSpm.Terminal;

namespace OvirtSpm.Storage.Block;

/// <summary>Domains that are a volume group on shared LUNs.</summary>
sealed class BlockKind : IStorageKind
{
    public string Name => "block";

    public string Summary => "a volume group on a LUN";

    /// <summary>Accepts any address, including that of a device that is not connected yet.</summary>
    public DomainPlace Find(DomainAddress address) => new LunPlace(address);

    public Task<HostPreparation> PrepareHostAsync(string? given, int? sectorSize, bool isNew) =>
        LunPreparation.PlanAsync(given, sectorSize, isNew);

    public Command? CreateCommand(string name) => name switch
    {
        "metadata" => MetadataVerbs.Create(),
        "domain resize-device" => ResizeDeviceVerb.Create(),
        "domain trim" => TrimVerb.Create(),
        "domain repair" => RepairCommand.Create(),
        "host setup" => HostSetupVerb.Create(),
        _ => null,
    };

    public async Task<DomainReply> CreateAsync(DomainAddress address, NewDomain wanted)
    {
        var where = address.Given;
        if (Directory.Exists(where))
        {
            throw Refusal.Conflict($"{where} is a directory. 'spm domain create --kind file --domain {Shell.Word(where)}' "
                + "creates a file domain there; "
                + "without --kind file the command needs an empty LUN.");
        }
        if (wanted.OneHost)
        {
            throw Refusal.Unsupported(
                "--one-host applies only to file domains: on a LUN, leases coordinate the hosts, and any host may join. Omit it.");
        }
        var options = new DomainOptions(
            wanted.Uuid, wanted.Description, wanted.IoTimeoutSeconds, wanted.WatchdogTimeoutSeconds, Sizes.Parse(wanted.ExtentSize),
            wanted.Wipe, wanted.Wait)
        {
            Others = [.. (address.Devices ?? []).Select(LunAccess.PathOf)], IsQuickTakeover = wanted.IsQuickTakeover,
            IsGuarded = wanted.IsGuarded, PoolVersion = wanted.PoolVersion,
        };
        using var device = LunAccess.OpenLun(where, readOnly: false, address.SectorSize, devices: options.Others);
        var made = await LunAccess.Creator(device).CreateAsync(options);
        if (options.WatchdogTimeoutSeconds == 0)
        {
            await Console.Error.WriteLineAsync(
                "spm: warning: without a watchdog (--watchdog-timeout 0) a hung host is not reset. When it resumes, a write that it had "
                + "already queued can reach the LUN late.");
        }
        foreach (var warning in (await LuksDevices.ReadAsync(device.DevicePaths)).Warnings(discards: false))
        {
            await Console.Error.WriteLineAsync($"spm: warning: {warning.Text}.");
        }
        return await DomainDescription.DescribeAsync(await DomainView.ReadAsync(made, made.Group));
    }
}
