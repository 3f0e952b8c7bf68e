using Microsoft.Extensions.Logging;

namespace OvirtSpm.Node.Startup;

/// <summary>R30: the evidence about a node's identity in its state directory. The node starts without it, too.</summary>
sealed class IdentityFiles(HostIdentity self, Guid domain)
{
    /// <summary>Its name contains the machine id, so that it does not apply once the clone has its own.</summary>
    string TwinFile => Path.Combine(self.StateDirectory, $"twin-{self.MachineId:N}");

    string AddressFile => Path.Combine(self.StateDirectory, "address");

    public ChosenHostId Chosen => new(self.StateDirectory, domain, self.MachineId);

    public HostClaim ReadClaim() => new(self)
    {
        SavedId = Chosen.Read(), HasSeenTwin = File.Exists(TwinFile), OwnBoots = ReadOwnBoots(), OwnedAddress = ReadOwnedAddress(),
    };

    /// <summary>Records whether the advertised address leads here, which distinguishes a host behind NAT from a clone.</summary>
    public void RememberAddress(bool isOwn, ILogger log)
    {
        if (ReadOwnedAddress() != isOwn)
        {
            Change(AddressFile, () => File.WriteAllText(AddressFile, isOwn ? "own\n" : "translated\n"), log);
        }
    }

    /// <summary>Remembers a running twin. Once its node stops, the storage does not distinguish the two machines.</summary>
    public void RememberTwin(ILogger log) => Change(TwinFile, () => File.WriteAllBytes(TwinFile, []), log);

    public void ForgetTwin(ILogger log)
    {
        if (File.Exists(TwinFile))
        {
            Change(TwinFile, () => File.Delete(TwinFile), log);
        }
    }

    static void Change(string path, Action change, ILogger log)
    {
        try
        {
            change();
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            log.Warn($"{path} cannot be changed: {failed.Message}");
        }
    }

    bool? ReadOwnedAddress()
    {
        try
        {
            return File.ReadAllText(AddressFile).Trim() switch { "own" => true, "translated" => false, _ => null };
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    List<Guid> ReadOwnBoots()
    {
        var boots = new List<Guid>();
        try
        {
            foreach (var entry in Directory.EnumerateFileSystemEntries(Path.Combine(self.StateDirectory, HostClaim.OwnBootsFolder)))
            {
                if (Guid.TryParse(Path.GetFileName(entry), out var boot))
                {
                    boots.Add(boot);
                }
            }
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException)
        {
            // The folder exists only where an operator has created it.
        }
        return boots;
    }
}
