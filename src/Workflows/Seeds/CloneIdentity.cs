using OvirtSpm.DataPath.Disks;

namespace OvirtSpm.Workflows.Seeds;

/// <summary>Makes a clone a new machine for cloud-init, and tells the user what it still has in common with its original.</summary>
static class CloneIdentity
{
    /// <summary>Without a seed, the serial would make cloud-init ignore the source that it has had so far.</summary>
    public static void Renew(WorkflowContext context, DomainXml clone, CloudSeed? seed)
    {
        if (!UsesCloudInit(clone, seed) || NoCloudSerial.ObstacleIn(clone) is not null)
        {
            return;
        }
        NoCloudSerial.Renew(clone, isSeedLocal: seed is { IsLocal: true });
        if (NoCloudSerial.HostNameIn(clone) is var host && host != clone.Name && seed is not { FixesHostName: true })
        {
            context.Note($"guest '{clone.Name}' gets the host name '{host}'");
        }
    }

    public static void Report(WorkflowContext context, DomainXml original, CloudSeed? seed)
    {
        var media = original.Disks.Where(drive => drive.ReadOnly && (drive.Layers is not [] || ImageReference.Of(drive) is not null));
        List<string> shared = [.. media.Select(SeedSearch.NameOf)];
        if (!UsesCloudInit(original, seed))
        {
            shared.AddRange(NoCloudSerial.Of(original) is { } serial ? [$"the SMBIOS serial '{serial}'"] : []);
            shared.Add("the host name, machine id, SSH host keys and fixed addresses on its disks");
            context.Note($"no cloud-init seed was found in '{original.Name}', so a clone shares with it: {string.Join("; ", shared)}");
            return;
        }
        shared.AddRange(NoCloudSerial.SeedOf(original) is { } address ? [$"the seed at {address}"] : []);
        shared.Add("the machine id, unless /etc/machine-id is empty");
        if (NoCloudSerial.ObstacleIn(original) is { } obstacle)
        {
            context.Warn($"cloud-init gives a clone the host name, instance id and SSH host keys of '{original.Name}', because {obstacle}");
        }
        else
        {
            context.Note($"cloud-init makes a clone a new instance. It shares with '{original.Name}': {string.Join("; ", shared)}");
        }
        if (seed is not null)
        {
            ReportSeed(context, seed);
        }
    }

    static bool UsesCloudInit(DomainXml domain, CloudSeed? seed) => seed is not null || NoCloudSerial.IsIn(domain);

    static void ReportSeed(WorkflowContext context, CloudSeed seed)
    {
        if (seed.FixesHostName)
        {
            context.Warn($"all clones get the same host name, because the user-data in {seed.Medium} sets or preserves it");
        }
        if (seed.FixesHostKeys)
        {
            context.Warn($"all clones get the same SSH host keys, because the user-data in {seed.Medium} has them");
        }
        if (seed.MatchesMac)
        {
            context.Warn($"a clone may have no network, because {seed.Medium} finds a card by the MAC address of the original");
        }
        if (seed.HasFixedAddress)
        {
            context.Warn($"the seed in {seed.Medium} has a fixed address, so each clone needs a seed of its own before it starts");
        }
    }
}
