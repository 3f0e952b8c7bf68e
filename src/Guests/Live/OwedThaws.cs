using System.Collections.Concurrent;
using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Live;

/// <param name="Qmp">Where the guest is watched.</param>
sealed record OwedThaw(string Guest, string Qmp);

/// <summary>Thaws, in the background, the guests whose agents did not answer a task in time. A file carries them over a restart.</summary>
/// <param name="findAgent">Finds the agent of the guest at an address; null if that guest has stopped.</param>
sealed class OwedThaws(LiveHost host, Func<string, Task<IGuestAgent?>> findAgent)
{
    /// <summary>An agent that answers, or that is gone, ends the attempts in this way. One that is silent never does.</summary>
    const int MostRefusals = 30;

    static readonly TimeSpan Retry = TimeSpan.FromSeconds(5);

    readonly ConcurrentDictionary<string, OwedThaw> owed = [];
    readonly Lock saving = new();

    public IEnumerable<WarningReply> Warnings => owed.Values.Select(one => new WarningReply(WarningReply.Care,
        $"guest '{one.Guest}' may be frozen, because its agent has not answered. The node thaws it as soon as the agent does"));

    string FilePath => Path.Combine(host.Notes.Folder, "thaws.json");

    /// <summary>Such a guest must not be frozen again, because the thaw could come before the new snapshot.</summary>
    public bool IsOwed(string qmp) => owed.ContainsKey(qmp);

    /// <param name="lastCall">The freeze or thaw that the agent may still be carrying out.</param>
    public void Owe(OwedThaw thaw, Task lastCall)
    {
        if (owed.TryAdd(thaw.Qmp, thaw))
        {
            Save();
            _ = RunAsync(thaw, lastCall).NoteDefects("thawing a guest");
        }
    }

    /// <summary>Continues with the guests of the node's previous process.</summary>
    public void Resume()
    {
        try
        {
            foreach (var thaw in JsonSerializer.Deserialize<List<OwedThaw>>(File.ReadAllText(FilePath), WireJson.Options) ?? [])
            {
                Owe(thaw, Task.CompletedTask);
            }
        }
        catch (Exception none) when (none is IOException or JsonException)
        {
            DiagnosticLog.Tasks.Debug($"no thaws are owed: {none.Message}");
        }
    }

    async Task RunAsync(OwedThaw thaw, Task lastCall)
    {
        await lastCall.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        for (var refusals = 0; await TryThawAsync(thaw) is { } failure; await host.PauseAsync(Retry))
        {
            if (failure is Refusal && ++refusals == MostRefusals)
            {
                host.Log.Warn($"guest '{thaw.Guest}' may still be frozen: {failure.Message}. Send guest-fsfreeze-thaw to its agent.");
                break;
            }
        }
        owed.TryRemove(thaw.Qmp, out _);
        Save();
    }

    /// <returns>Null if the guest is thawed, or has stopped.</returns>
    async Task<Exception?> TryThawAsync(OwedThaw thaw)
    {
        IGuestAgent? agent = null;
        try
        {
            agent = await findAgent(thaw.Qmp);
            await (agent?.ThawAsync() ?? Task.CompletedTask);
            return null;
        }
        catch (Exception failed) when (failed is IOException or Refusal or QmpCommandException)
        {
            return agent is null ? new IOException(failed.Message, failed) : failed;
        }
    }

    void Save()
    {
        lock (saving)
        {
            try
            {
                if (owed.IsEmpty)
                {
                    File.Delete(FilePath);
                    return;
                }
                FileReplacement.WriteUnflushed(FilePath, JsonSerializer.Serialize(owed.Values, WireJson.Options));
            }
            catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
            {
                host.Log.Warn($"{FilePath} cannot be written, so a restart of the node could leave a guest frozen: {failed.Message}");
            }
        }
    }
}
