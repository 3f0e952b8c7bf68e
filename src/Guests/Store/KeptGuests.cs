using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Logging;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Store;

/// <summary>H11, H12: this host's archives of replaced definitions and firmware state. None is ever deleted.</summary>
sealed class KeptGuests(GuestFolder folder, ILogger log)
{
    /// <returns>The archive's path. The same content always has the same path, so a repeated request takes no more space.</returns>
    /// <exception cref="Refusal">The archive cannot be written.</exception>
    public string Keep(DomainXml definition, FirmwareState firmware)
    {
        PortabilityCheck.RequireName(definition.Name);
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{definition.Root}{firmware.Checksum}")))[..16];
        var path = Path.Combine(folder.Location, "kept", $"{definition.Name}.{hash}.tar");
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            FileReplacement.Write(path, new GuestArchive(definition, firmware).Format(), PrivateFile.Mode, replace: true);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw Refusal.Unavailable($"the definition and firmware state of guest '{definition.Name}' were not replaced, because no copy "
                + $"of them can be kept: {failed.Message} Correct that, and try again.");
        }
        log.Info($"a definition or firmware state of guest '{definition.Name}' is kept in {path}");
        return path;
    }

    public string Keep(GuestRecord record) => Keep(DomainXml.Parse(record.Xml), FirmwareState.Of(record));
}
