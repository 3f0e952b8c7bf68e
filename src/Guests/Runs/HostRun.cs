using System.Collections.Immutable;
using System.Text.Json;

namespace OvirtSpm.Guests.Runs;

enum RunPhase { Arriving, Running, Stopping, Ended }

/// <summary>The NVRAM or the TPM, as this host last exchanged it with the pool.</summary>
/// <param name="Checksum">Null if it is unknown.</param>
sealed record ExchangedPart(string? Checksum, FirmwareOrigin Origin);

/// <summary>What a start has replaced in the record, if that says more than that the guest is off.</summary>
sealed record FormerRun(
    Guid Id, string? Host, IReadOnlyList<Guid>? Disks, string? Down = null, bool IsStopWanted = false, bool IsClosed = false)
{
    /// <inheritdoc cref="GuestRecord.Memory"/>
    public string? Memory { get; init; }

    public static FormerRun Of(GuestRecord record) =>
        new(record.Run, record.Host, record.RunDisks, record.Down, record.IsStopWanted, !record.IsRunning) { Memory = record.Memory };

    /// <summary>A stop that was ordered during the start stays.</summary>
    public GuestRecord Restore(GuestRecord record) => record with
    {
        Run = Id, Host = Host, IsRunning = !IsClosed, RunDisks = Disks, Down = record.IsStopWanted ? null : Down,
        IsStopWanted = IsStopWanted || record.IsStopWanted, Memory = Memory,
    };
}

/// <summary>This host's part in a guest's last run here.</summary>
/// <param name="HasState">The files belong to this run, and the guest has not migrated away since.</param>
sealed record HostRun(Guid Id, Guid Boot, FirmwareFiles Files, RunPhase Phase, bool HasState)
{
    /// <summary>By the names in <see cref="FirmwareState.Parts"/>.</summary>
    public ImmutableDictionary<string, ExchangedPart> Exchanged { get; set; } = [];

    /// <summary>What the start had to report. libvirt discards the output of a hook that succeeds.</summary>
    public GuestNotes? Notes { get; init; }

    /// <summary>If QEMU never runs, the record gets this run back, so that the guest stays as it was wanted.</summary>
    public FormerRun? Former { get; init; }

    /// <summary>The hook of version 1.4.0 saw the guest stop while no node answered; see <see cref="RunEnd"/>.</summary>
    public bool HasUnsavedStop { get; init; }

    public static HostRun? Read(GuestFolder folder, Guid guest, Guid boot)
    {
        try
        {
            var run = folder.Read($".{guest}.run") is { } json ? JsonSerializer.Deserialize(json, RunJson.Stored.HostRun) : null;
            if (run is not { Files: not null, Exchanged: not null })
            {
                return null;
            }
            return run.Boot == boot || run.Phase == RunPhase.Stopping ? run : run with { Phase = RunPhase.Ended };
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public void Write(GuestFolder folder, Guid guest) =>
        folder.Write($".{guest}.run", JsonSerializer.Serialize(this, RunJson.Stored.HostRun));

    /// <summary>The parts of this run's files that may replace the record's. libvirt deletes them when it undefines a domain.</summary>
    public List<string> PartsToSave(GuestRecord record, FirmwareState found) =>
    [
        .. FirmwareState.Parts.Where(part => !found.Part(part).IsEmpty
            && FirmwareOrigin.Of(record, part)?.ConflictsWith(Exchanged.GetValueOrDefault(part)?.Origin) != true),
    ];

    public HostRun AfterSaving(IEnumerable<string> parts, FirmwareState saved) => this with
    {
        Exchanged = Exchanged.SetItems(parts.ToDictionary(
            part => part, part => new ExchangedPart(saved.Part(part).Checksum, Exchanged.GetValueOrDefault(part)?.Origin ?? new()))),
    };
}
