using System.Globalization;

namespace OvirtSpm.Workflows.Backups;

/// <summary>A link in a backup directory to a place elsewhere that is not there now, such as a drive that is not mounted.</summary>
sealed record BrokenLink(string Location, string Target, DateTimeOffset Created)
{
    const string DefaultName = "yyyyMMdd-HHmmss";

    public string Description => $"{Location} is a broken link to {Target}, so any backups behind it cannot be read";

    /// <summary>Whether the link looks like a checkpoint that was moved away, and nothing shows that it precedes this backup.</summary>
    public bool MayHideNewerThan(BackupManifest backup, BackupCatalog catalog)
    {
        var name = Path.GetFileName(Location);
        if (DateTimeOffset.TryParseExact(name, DefaultName, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var date))
        {
            return date > backup.Taken;
        }
        // A folder that is moved keeps its name, or has it as a part of the new one.
        if (!Path.GetFileName(Target).Contains(name, StringComparison.Ordinal) || Created < backup.Taken)
        {
            return false;
        }
        // A predecessor that is missing explains the link.
        return (backup.After ?? []).All(id => catalog.WithId(backup.Image, id).Any());
    }
}
