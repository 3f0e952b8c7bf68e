using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Migrations;
using OvirtSpm.Monitor.Guests;

namespace OvirtSpm.Guests.Tests;

public sealed class SourceFactsTests
{
    [Theory]
    [InlineData("Halted", "writer", "lun", "Resume")]
    [InlineData("Halted", "writer", "files", "AskDestination")]
    [InlineData("Halted", "yielded", "lun", "Wait")]
    [InlineData("Running", "yielded", "lun", "Wait")]
    [InlineData("Running", "lost", "lun", "Kill")]
    [InlineData("Unknown", "lost", "files", "Kill")]
    [InlineData("Unknown", "writer", "lun", "Wait")]
    [InlineData("Migrating", "leaving", "lun", "Abort")]
    [InlineData("Running", "leaving", "lun", "Wait")]
    [InlineData("Running", "writer", "files", "Keep")]
    [InlineData("Paused", "writer", "lun", "Keep")]
    [InlineData("Halted", "writer", "paused by its user", "Keep")]
    [InlineData("Halted", "none", "no disks", "Keep")]
    public void G13_the_source_resumes_only_a_guest_whose_disks_no_other_host_has_written(
        string state, string disks, string guest, string step)
    {
        var migration = new TunnelRequest(Guid.Empty, Guid.Empty, "vm", Runs: guest != "paused by its user", Autostart: false);
        var note = new MigrationNote(migration, IsSource: true, Guid.Empty, Peer: 2)
        {
            HasDisks = disks != "none", HasFiles = guest == "files",
        };
        var use = new DiskUseReply(Writes: disks is "writer" or "leaving", Runs: false, Leaves: disks is "leaving" or "yielded")
        {
            IsLost = disks == "lost",
        };

        var facts = new SourceFacts(note, Enum.Parse<CopyState>(state), disks == "none" ? [] : [use], HasSilence: false);

        Assert.Equal(step, $"{facts.Decide()}");
    }

    [Fact]
    public void G13_a_guest_with_files_resumes_only_on_the_word_of_the_destination()
    {
        Assert.Equal(SourceStep.Resume, SourceFacts.DecideBy(new(HasCopy: false, MayHaveRun: false), isGone: false));
        Assert.Equal(SourceStep.Kill, SourceFacts.DecideBy(new(HasCopy: false, MayHaveRun: true), isGone: false));
        Assert.Equal(SourceStep.Wait, SourceFacts.DecideBy(new(HasCopy: true, MayHaveRun: false), isGone: false));
        Assert.Equal(SourceStep.Wait, SourceFacts.DecideBy(outcome: null, isGone: false));
        Assert.Equal(SourceStep.Kill, SourceFacts.DecideBy(outcome: null, isGone: true));
    }
}
