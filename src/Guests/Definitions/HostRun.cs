using System.Collections.Immutable;
using System.Text.Json;

namespace OvirtSpm.Guests.Definitions;

enum RunPhase { Arriving, Running, Stopping, Ended }

/// <summary>The NVRAM or the TPM, as this host last exchanged it with the pool.</summary>
/// <param name="Checksum">Null if it is unknown.</param>
sealed record ExchangedPart(string? Checksum, FirmwareOrigin Origin);

/// <summary>The open run that a start has replaced.</summary>
/// <param name="Name">The name under which libvirt starts the guest.</param>
sealed record FormerRun(string Name, Guid Id, string? Host, IReadOnlyList<Guid>? Disks, bool? Autostart)
{
    public static FormerRun? Of(RegisteredGuest guest) =>
        guest.Valid is { IsRunning: true } open ? new(guest.Name, open.Run, open.Host, open.RunDisks, open.Autostart) : null;

    public GuestRecord Reopen(GuestRecord record) =>
        record with { Run = Id, Host = Host, IsRunning = true, RunDisks = Disks, Autostart = Autostart };
}

/// <summary>This host's part in a guest's last run here.</summary>
/// <param name="HasState">The files belong to this run, and the guest has not migrated away since.</param>
sealed record HostRun(Guid Id, Guid Boot, FirmwareFiles Files, RunPhase Phase, bool HasState)
{
    /// <summary>By the names in <see cref="FirmwareState.Parts"/>.</summary>
    public ImmutableDictionary<string, ExchangedPart> Exchanged { get; init; } = [];

    /// <summary>What the start had to report. libvirt discards the output of a hook that succeeds.</summary>
    public GuestNotes? Notes { get; init; }

    /// <summary>If QEMU never runs, the record gets this run back, so that the guest stays interrupted.</summary>
    public FormerRun? Former { get; init; }

    /// <summary>H23: the hook saw the guest stop while no node answered. Unlike an open phase, this outlasts a reboot.</summary>
    public bool HasUnsavedStop { get; init; }

    /// <summary>Runs in the hook's process.</summary>
    public static void NoteUnsavedStop(GuestFolder folder, DomainXml guest, Guid boot)
    {
        if (Read(folder, guest.Uuid, boot) is { Phase: RunPhase.Running } run && !folder.IsStarting(guest.Name))
        {
            (run with { HasUnsavedStop = true, Former = null }).Write(folder, guest.Uuid);
        }
    }

    public static HostRun? Read(GuestFolder folder, Guid guest, Guid boot)
    {
        try
        {
            var run = folder.Read($".{guest}.run") is { } json ? JsonSerializer.Deserialize<HostRun>(json, WireJson.Options) : null;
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

    public void Write(GuestFolder folder, Guid guest) => folder.Write($".{guest}.run", JsonSerializer.Serialize(this, WireJson.Options));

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
