using OvirtSpm.Simulation.Mutants;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Changes of the product that break the rules of restarts. A test whose name begins with the rule must find each.</summary>
static class RestartMutants
{
    const string Project = "src/Guests";

    public static IReadOnlyList<Mutant> All { get; } =
    [
        new("closed-run-restarted", "H19: a restart replaces a run that has ended",
            Project, "Definitions/RestartNote.cs", "guest.Record is { IsRunning: true } record", "guest.Record is { } record"),
        new("restart-checked-late", "H19: the hook attaches the disks before it checks the run",
            Project, "Definitions/GuestDefinitions.cs", "restart.RequireOpenRun(guest);", ""),
        new("restart-start-fences", "H20: the start of a restart fences like any other",
            Project, "Libvirt/GuestStart.cs", "isRestart ? DiskClaims.Suspend() : null", "(IDisposable?)null"),
        new("life-ignored", "H20: a silent host that answers counts as down",
            Project, "Restarts/RestartSurvey.cs", "ShowsLife = await machine.AnswersAsync(member.Url) || ", "ShowsLife = "),
        new("booting-host-fenced", "H21: a host that has not been seen gets no time to boot",
            Project, "Restarts/RestartPlan.cs", "&& site.SteadyFor < BootTime", "&& site.SteadyFor < TimeSpan.Zero"),
        new("majority-fenced", "H22: hosts with power are fenced although most are silent",
            Project, "Restarts/RestartPlan.cs", "OnlyIfOff: 2 * members.Count(", "OnlyIfOff: 0 * members.Count("),
        new("unsaved-stop-lost", "H23: a stop that only the hook has seen is forgotten at a reboot",
            Project, "Definitions/GuestRuns.cs", "Phase = isOwn ? RunPhase.Stopping : RunPhase.Ended", "Phase = RunPhase.Ended"),
        new("target-not-asked", "H24: a host runs a guest although it has not agreed",
            Project, "Restarts/RestartTarget.cs", "room.Objection() is { } objection", "room.Objection() is { Length: 0 } objection"),
        new("attempts-unlimited", "H25: the attempts never run out",
            Project, "Definitions/RestartAttempt.cs", "attempts?.Count >= Limit", "attempts?.Count >= 9 * Limit"),
        new("autostart-unchecked", "H26: a returning host starts a guest that has moved on",
            Project, "Definitions/AutostartFlag.cs", "last && last != self", "last && last.Length == 0"),
        new("stale-qemu-kept", "H27: the QEMU of a replaced run goes on",
            Project, "Restarts/StaleGuests.cs", "await host.Libvirt.DestroyAsync(guest.Uuid);", ""),
        new("two-managers", "H28: a host with Pacemaker receives guests",
            Project, "Restarts/HostRoom.cs", "return Rival ?? (", "return ("),
    ];
}
