using OvirtSpm.Guests.Runs;
using OvirtSpm.Simulation.Mutants;

namespace OvirtSpm.Guests.Tests.Model;

/// <summary>Breaks of the rules of restarts, migrations and claims. A test whose name begins with the rule must find each.</summary>
static class RestartMutants
{
    const string Project = "src/Guests";

    public static IReadOnlyList<Mutant> All { get; } =
    [
        new("closed-run-restarted", "H19: a restart replaces a run that has ended",
            Project, "Runs/RestartNote.cs", "WantedGuest.Of(guest) is {",
            "WantedGuest.Of(guest with { Record = guest.Valid with { IsRunning = true } }) is {"),
        new("restart-checked-late", "H19: the hook attaches the disks before it checks the run",
            Project, "Requests/GuestDefinitions.Handlers.cs", "restart.RequireWanted(guest);", ""),
        new("restart-start-fences", "H20: the start of a restart fences like any other",
            Project, "Libvirt/PrepareCall.cs", "isRestart ? DiskClaims.Suspend() : null", "(IDisposable?)null"),
        new("life-ignored", "H20: a silent host that answers counts as down",
            Project, "Restarts/RestartSurvey.cs", " || await machine.ProbeAsync(member.Url) == HostSign.Answers", " && machine.Receives"),
        new("booting-host-fenced", "H21: a host that has not been seen gets no time to boot",
            Project, "Restarts/RestartPlan.cs", "&& site.SteadyFor < BootTime", "&& site.SteadyFor < TimeSpan.Zero"),
        new("majority-fenced", "H22: hosts with power are fenced although most are silent",
            Project, "Restarts/RestartPlan.cs", "OnlyIfOff: 2 * members.Count(", "OnlyIfOff: 0 * members.Count("),
        new("unmarked-guest-ended", "R65: a host withdraws although it has an unmarked guest",
            Project, "Restarts/WithdrawnGuests.cs", "InUse.Where(one => LibvirtAddress", "InUse.Take(0).Where(one => LibvirtAddress"),
        new("stranded-guest-ended", "R65: a host is asked although a marked guest has no host to go to",
            Project, "Restarts/RestartPlan.cs", "host.IsGone || StrandedOn(", "holder.Length > 0 || StrandedOn("),
        new("unsaved-stop-lost", "R65: a guest that was stopped during the outage is restarted",
            Project, "Restarts/WithdrawnGuests.cs", "return stops;", "return [];"),
        new("target-not-asked", "H24: a host runs a guest although it has not agreed",
            Project, "Restarts/HostRoom.cs", "Objection() is { } objection", "Objection() is { Length: 0 } objection"),
        new("attempts-unlimited", "H25: the attempts never run out",
            Project, "Records/RestartAttempt.cs", "attempts?.Count >= Limit", "attempts?.Count >= 9 * Limit"),
        new("refusal-counted", "H25: a start whose QEMU has never run keeps its attempt",
            Project, "Restarts/RestartTarget.cs", "Where(one => one != attempt)", "Where(one => one.Host.Length > 0)"),
        new("autostart-unchecked", "H26: a returning host starts a guest that has moved on",
            Project, "Definitions/GuestAutostart.cs", "last && last != Self", "last && last.Length == 0"),
        new("stop-forgotten-at-boot", "H26: autostart overrides 'spm guest stop'",
            Project, "Definitions/GuestAutostart.cs", "if (record.IsStopWanted)", "if (record.IsStopWanted && record.IsRunning)"),
        new("stale-qemu-kept", "H27: the QEMU of a replaced run goes on",
            Project, "Restarts/StaleGuests.cs", "await host.Libvirt.DestroyAsync(guest.Uuid);", ""),
        new("two-managers", "H28: a host with Pacemaker receives guests",
            Project, "Restarts/HostRoom.cs", "return Rival ?? (", "return ("),
        new("noted-end-lost", "H29: an end that only the hook has seen is forgotten at a reboot",
            Project, "Runs/GuestRuns.cs", "ends.IsMissingFrom(guest.Record, noted) ?", "noted.IsHostStopping ?"),
        new("free-disks-prove", "H29: free disks count as evidence of a failure",
            Project, "Restarts/GuestStanding.cs", "|| guest.Answer is not null)", "|| guest.Writers is [])"),
        new("unknown-end-restarted", "H29: an end without a reason counts as a crash",
            Project, "Runs/RunEnd.cs", "DownCause.Crashed : DownCause.Unknown", "DownCause.Crashed : DownCause.Crashed"),
        new("reboot-ends-guest", "H29: a reboot that ends the run counts as a shutdown",
            Project, "Runs/RunEnd.cs", "? Rebooted : Shutdown", "? Shutdown : Shutdown"),
        new("saved-guest-starts-elsewhere", "G7: a saved guest starts on another host unasked",
            Project, "Runs/StartObstacles.cs", "users?.Any(IsSaved) ?? guest", "users is null && guest"),
        new("source-records-nothing", "H30: the source of a migration leaves each end to the destination",
            Project, "Runs/GuestRuns.cs", "use.Leaves && end.Reason is RunEnd.Migrated or null", "use.Leaves"),
        new("destination-records-end", "H30: a host that does not write the disks ends the run",
            Project, "Runs/GuestRuns.cs", "if (use.Writes && !hasLeft)", "if (!hasLeft)"),
        new("needs-unchecked", "H31: a host is taken to have all that a guest needs",
            Project, "Restarts/GuestFit.cs", "if (isPresent)", "if (isPresent || need != GuestNeed.Libvirt)"),
        new("outside-data-ignored", "H32: an external snapshot is not recorded",
            Project, "Runs/EndRecorder.cs", "=> outside.OfRunning(running);",
            "=> running.Name is [] ? outside.OfRunning(running) : null;"),
        new("host-directory-ignored", "H32: a guest with a directory of its host may run anywhere",
            Project, "Store/AllowedHosts.cs", "(!DefinitionFacts.Of(record).UsesHost)", "(record.Xml.Length > 0)"),
        new("task-ignores-migration", "G4: a live task begins although a destination is prepared",
            Project, "Live/GuestTasks.cs", "RefuseMigrating(asked, note);", ""),
        new("migration-ignores-task", "G4: a destination is prepared although a live task runs",
            Project, "Attachments/OutgoingDisks.cs", "if (disks.IsInTask(own))", "if (own.HasEnded)"),
        new("release-by-anybody", "H35: an operation ends the claims of others",
            Project, "Records/ClaimRules.cs", "Where(one => one.Attempt == step.Attempt)", "Where(one => true)"),
    ];
}
