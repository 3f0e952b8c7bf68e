using OvirtSpm.Linux.Processes;
using OvirtSpm.Node.Startup;
using OvirtSpm.Storage.Block.Repair;

namespace OvirtSpm.Storage.Block.Commands;

/// <summary>Saves what a repair overwrites in a new directory, as one file per write: <c>NUMBER-DEVICE-OFFSET</c>.</summary>
sealed class SavedSectors(string parent)
{
    const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    int count;

    /// <summary>The directory with the saved sectors; null until the first is saved.</summary>
    public string? Location { get; private set; }

    public void Save(IReadOnlyList<Patch> patches)
    {
        try
        {
            foreach (var patch in patches)
            {
                Location ??= Create();
                var name = $"{++count:0000}-{Path.GetFileName(patch.Device.Path)}-{patch.OffsetBytes}";
                FileReplacement.Write(Path.Combine(Location, name), patch.Before, Private, replace: false);
            }
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            throw Refusal.Conflict($"the sectors cannot be saved, so they were not overwritten: {failed.Message} "
                + "Specify another directory with 'spm domain repair --save'.");
        }
    }

    string Create()
    {
        var name = $"spm-repair-{ThisHost.BootClock.GetUtcNow():yyyyMMdd-HHmmss}-{Environment.ProcessId}";
        var path = Directory.CreateDirectory(Path.Combine(parent, name), Private | UnixFileMode.UserExecute).FullName;
        Console.Error.WriteLine($"spm: saving the sectors that will be overwritten in {path}");
        return path;
    }
}
