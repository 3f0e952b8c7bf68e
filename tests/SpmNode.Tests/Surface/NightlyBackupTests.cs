using System.Globalization;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.SpmNode.Tests.Surface;

public sealed class NightlyBackupTests
{
    /// <summary>Time zones change between 22:00 and 04:00 local time.</summary>
    [Fact]
    public void The_timer_avoids_the_hours_in_which_daylight_saving_time_changes()
    {
        var line = File.ReadLines(Clone.At("packaging/spm-backup.timer"))
            .Single(one => one.StartsWith("OnCalendar=", StringComparison.Ordinal));

        Assert.InRange(TimeOnly.Parse(line.Split('=')[1], CultureInfo.InvariantCulture), new TimeOnly(4, 1), new TimeOnly(21, 0));
    }

    /// <summary>SMB would enforce that lock against the descriptor for direct writes.</summary>
    [Fact]
    public void An_unfinished_backup_file_has_no_exclusive_lock()
    {
        var folder = Directory.CreateTempSubdirectory();
        try
        {
            using var file = new BulkFile($"{folder.FullName}/part");
            file.WriteByte(7);

            using var reader = new FileStream(file.Name, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);

            Assert.Equal(7, reader.ReadByte());
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
