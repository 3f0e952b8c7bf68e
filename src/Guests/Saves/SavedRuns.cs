using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Saves;

/// <summary>The files that hold a <see cref="SavedRun"/> for each libvirt domain.</summary>
sealed class SavedRuns(LiveHost host, string folder)
{
    readonly Lock gate = new();

    public IEnumerable<Guid> Domains()
    {
        foreach (var file in Directory.Exists(folder) ? Directory.GetFiles(folder, "*.json") : [])
        {
            if (Guid.TryParse(Path.GetFileNameWithoutExtension(file), out var domain))
            {
                yield return domain;
            }
        }
    }

    /// <summary>Identifies the uppermost layer with data, so that the empty layer of a new snapshot makes no difference.</summary>
    public async Task<string> ContentOfAsync(VolumeInfo top, IReadOnlyList<VolumeInfo> all)
    {
        foreach (var layer in SnapshotList.ChainOf(top, all).Where(layer => layer.Slot is not null))
        {
            if (await host.Volumes.ContentVersionAsync(layer) is { } version)
            {
                return $"{top.Slot?.CapacityBytes} {layer.Name} {version}";
            }
        }
        return $"{top.Slot?.CapacityBytes}";
    }

    public string PathOf(Guid domain) => Path.Combine(folder, $"{domain}.json");

    public SavedRun? Read(Guid domain)
    {
        try
        {
            var path = PathOf(domain);
            if (JsonSerializer.Deserialize<SavedRun>(File.ReadAllBytes(path)) is not { Disks: not null, Tops: not null } run)
            {
                return null;
            }
            if (run.HasDiskIds || !run.HasEnded)
            {
                return run;
            }
            var savedAt = new DateTimeOffset(File.GetLastWriteTimeUtc(path)).ToUnixTimeSeconds();
            return run with { Disks = [], Earlier = new(run.Disks, savedAt), HasDiskIds = true };
        }
        catch (Exception absent) when (absent is IOException or JsonException)
        {
            return null;
        }
    }

    public SavedRun? Update(Guid domain, Func<SavedRun?, SavedRun?> change)
    {
        lock (gate)
        {
            var before = Read(domain);
            var after = change(before);
            try
            {
                if (!ReferenceEquals(before, after))
                {
                    Directory.CreateDirectory(folder);
                    var json = JsonSerializer.SerializeToUtf8Bytes(after);
                    FileReplacement.Write(PathOf(domain), json, FileReplacement.Readable, replace: true);
                }
            }
            catch (IOException full)
            {
                // Guests must start even if the host's disk is full. An outdated record only refuses a restore.
                host.Log.Warn($"{PathOf(domain)} cannot be written, so a restore of that guest's memory will be refused: {full.Message}");
            }
            return after;
        }
    }
}
