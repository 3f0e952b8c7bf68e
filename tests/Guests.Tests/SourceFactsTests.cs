using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Migrations;
using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Guests.Tests;

public sealed class SourceFactsTests
{
    [Theory]
    [InlineData("Halted", "writer", "lun", "AskDestination")]
    [InlineData("Halted", "yielded", "lun", "Wait")]
    [InlineData("Running", "yielded", "lun", "Wait")]
    [InlineData("Running", "lost", "lun", "Kill")]
    [InlineData("Unknown", "lost", "lun", "Kill")]
    [InlineData("Unknown", "writer", "lun", "Wait")]
    [InlineData("Migrating", "leaving", "lun", "Abort")]
    [InlineData("Running", "leaving", "lun", "Wait")]
    [InlineData("Running", "writer", "lun", "Keep")]
    [InlineData("Paused", "writer", "lun", "Keep")]
    [InlineData("Halted", "writer", "paused by its user", "Keep")]
    [InlineData("Halted", "none", "no disks", "Keep")]
    public void G13_the_source_resumes_only_a_guest_whose_disks_no_other_host_has_written(
        string state, string disks, string guest, string step)
    {
        var migration = new TunnelRequest(Guid.Empty, Guid.Empty, "vm", Runs: guest != "paused by its user", Autostart: false);
        var note = new MigrationNote(migration, IsSource: true, Guid.Empty, Peer: 2) { HasDisks = disks != "none" };
        var use = new DiskUseReply(Writes: disks is "writer" or "leaving", Runs: false, Leaves: disks is "leaving" or "yielded")
        {
            IsLost = disks == "lost",
        };

        var facts = new SourceFacts(note, Enum.Parse<CopyState>(state), disks == "none" ? [] : [use], HasSilence: false);

        Assert.Equal(step, $"{facts.Decide()}");
    }

    [Theory]
    [InlineData(false, "it has no copy", "Resume")]
    [InlineData(false, "it has a copy", "Wait")]
    [InlineData(false, "it still has a copy", "Resume")]
    [InlineData(false, "its node is silent", "Resume")]
    [InlineData(false, "its host is gone", "Resume")]
    [InlineData(true, "it has no copy", "Kill")]
    [InlineData(true, "it has a copy", "Wait")]
    [InlineData(true, "it still has a copy", "Wait")]
    [InlineData(true, "its node is silent", "Wait")]
    [InlineData(true, "its host is gone", "Kill")]
    public void G13_a_guest_never_resumes_after_its_destination_has_changed_a_file(bool hasWritten, string destination, string step)
    {
        var answers = destination is not ("its node is silent" or "its host is gone");
        var outcome = answers ? new TunnelOutcome(HasCopy: destination != "it has no copy") : null;

        var next = SourceFacts.DecideBy(outcome, destination == "its host is gone", destination == "it still has a copy", hasWritten);

        Assert.Equal(step, $"{next}");
    }
}
