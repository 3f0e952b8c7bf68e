using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class BackupOrderTests
{
    /// <param name="after">One letter per id; null for an earlier release.</param>
    static StoredBackup Backup(string id, int year, long? number, string? after) => new(
        $"/{id}/db.qcow2", new(1, id, id, null, null, "image", "db", 1, new DateTimeOffset(year, 1, 1, 0, 0, 0, default), "")
        {
            Number = number, After = after?.Select(letter => $"{letter}").ToList(),
        });

    static string Order(params StoredBackup[] backups) => string.Concat(BackupOrder.NewestFirst(backups).Select(one => one.Manifest.Id));

    [Fact]
    public void A_wrong_clock_changes_the_order_of_neither_manual_nor_automatic_backups() => Assert.Equal(
        "dcba", Order(Backup("a", 2999, null, ""), Backup("b", 2998, 1, "a"), Backup("c", 2020, 2, "ab"), Backup("d", 1970, null, "abc")));

    [Fact]
    public void A_backup_from_another_directory_is_placed_by_its_date() => Assert.Equal(
        "dcba", Order(Backup("a", 2020, 1, ""), Backup("b", 2021, 2, "a"), Backup("c", 2022, 1, ""), Backup("d", 2023, 3, "abc")));

    [Fact]
    public void The_numbers_of_an_earlier_release_are_doubted_only_if_a_plausible_date_contradicts_them()
    {
        var (ahead, second, stray) = (Backup("a", 2999, 1, null), Backup("b", 2020, 2, null), Backup("c", 2021, 1, null));
        var now = Samples.Now;
        Assert.Equal("bam", Order(Backup("m", 2019, null, null), ahead, second));
        Assert.Equal((false, true), (BackupOrder.MayBeNewer(ahead, second, now), BackupOrder.MayBeNewer(stray, second, now)));
    }
}
