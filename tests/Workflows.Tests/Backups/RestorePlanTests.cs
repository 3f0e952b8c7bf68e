using OvirtSpm.Workflows.Backups;
using static OvirtSpm.Workflows.Tests.Backups.Samples;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class RestorePlanTests
{
    static readonly VolumeReply db = Disk(1, "db");

    [Theory]
    [InlineData("gone", null, false, "recreate as db")]
    [InlineData("gone", null, true, "recreate as db")]
    [InlineData("gone", "shop", false, "recreate as shop")]
    [InlineData("only snapshots", null, true, "recreate as db")]
    [InlineData("only a branch", null, false, "recreate as db")]
    [InlineData("name taken", null, false, "recreate as ")]
    [InlineData("name taken", null, true, "Conflict")]
    [InlineData("renamed and name taken", null, true, "Conflict")]
    [InlineData("name taken", "db", false, "Conflict")]
    [InlineData("name taken", "db", true, "replace 00000066")]
    [InlineData("exists", null, false, "new disk: 'db' has the original's image UUID")]
    [InlineData("template", null, false, "new disk: 'db' has the original's image UUID")]
    [InlineData("silent domain", null, false, "new disk: the original may still exist in domain 'nas'")]
    [InlineData("silent domain", null, true, "NotFound")]
    [InlineData("exists", null, true, "replace 00000065")]
    [InlineData("renamed", null, true, "replace 00000065")]
    [InlineData("renamed and snapshotted", null, true, "NotFound")]
    [InlineData("protected", null, true, "Conflict")]
    [InlineData("tree", "db", true, "Invalid")]
    [InlineData("two of the name", "db", true, "Invalid")]
    public void A_disk_is_recreated_copied_replaced_or_refused(string state, string? alias, bool inPlace, string expected) =>
        Assert.StartsWith(expected, Outcome(() => RestorePlan.For(Manifest(db), alias, inPlace, null, [TargetOf(state)], SilentOf(state))));

    [Theory]
    [InlineData("gone", null, false, "recreate as db")]
    [InlineData("gone", "db", false, "recreate as db")]
    [InlineData("gone", "trial", false, "new disk")]
    [InlineData("gone", null, true, "recreate as db")]
    [InlineData("gone", "trial", true, "new disk")]
    [InlineData("name taken", null, true, "Conflict")]
    [InlineData("name taken", "shop", false, "new disk")]
    [InlineData("exists", null, true, "replace")]
    public void A_copy_from_another_pool_does_not_get_the_id_of_its_original(string state, string? alias, bool inPlace, string expected) =>
        Assert.StartsWith(
            expected, Outcome(() => RestorePlan.For(Manifest(db) with { Domain = "far" }, alias, inPlace, null, [TargetOf(state)], null)));

    [Fact]
    public void A_rollback_does_not_take_an_earlier_backup_of_a_branch_for_one_of_its_original()
    {
        var backup = Manifest(db) with { Disk = null, Volume = Disk(2, "trial").Volume };

        Assert.IsType<RestorePlan.Replace>(RollbackPlan.For(backup, false, [Target(db)], null));
        Assert.Throws<Refusal>(() => RollbackPlan.For(backup with { Alias = "trial" }, false, [Target(db)], null));
    }

    [Fact]
    public void A_restore_into_a_named_domain_may_take_a_name_from_another_domain() =>
        Assert.IsType<RestorePlan.NewDisk>(RestorePlan.For(Manifest(db), "db", false, Target(), [Target(db)], null));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_lost_disk_returns_to_a_named_domain_under_a_name_that_another_domain_has(bool inPlace) => Assert.Equal(
        "recreate as db", Outcome(() => RestorePlan.For(Manifest(db), null, inPlace, Target(), [Target(Disk(2, "db"))], null)));

    [Fact]
    public void A_backup_does_not_take_the_address_of_another_volume() =>
        Assert.IsType<RestorePlan.NewDisk>(RestorePlan.For(Manifest(db) with { Disk = db.Volume }, null, false, null, [Target(db)], null));

    [Theory]
    [InlineData(VolumePart.Snapshot)]
    [InlineData(VolumePart.Retired)]
    public void A_deleted_branch_does_not_get_its_id_back_while_its_first_volume_exists(string part)
    {
        var (backup, left) = (Manifest(db) with { Disk = db.Volume }, db with { Alias = "db@monday", Part = part, Disk = null });

        Assert.IsType<RestorePlan.NewDisk>(RestorePlan.For(backup, null, false, null, [Target(left)], null));
    }

    [Fact]
    public void An_overlay_gets_its_id_back_only_in_the_domain_where_its_parent_could_claim_it()
    {
        var home = Target(db with { Volume = $"{Guid.NewGuid()}", Alias = "parent", Part = VolumePart.NamedParent, Disk = null });
        var other = Target() with { Domain = home.Domain with { Domain = "other" } };
        // The disk has moved since its backup.
        var backup = Manifest(db) with { Domain = "other" };

        Assert.IsType<RestorePlan.Recreate>(RestorePlan.For(backup, null, false, home, [other], null));
        Assert.IsType<RestorePlan.NewDisk>(RestorePlan.For(backup, null, false, other, [home], null));
    }

    [Fact]
    public void A_disk_that_can_be_recreated_on_its_snapshot_keeps_its_id_elsewhere_only_with_its_name()
    {
        var older = db with { Alias = "db@monday", Part = VolumePart.Retired, Disk = null };
        var home = Target(older, older with { Volume = $"{Guid.NewGuid()}", Alias = "db@tuesday", Snapshot = true });

        Assert.IsType<RestorePlan.Recreate>(RestorePlan.For(Manifest(db), null, false, Target(), [home], null));
        Assert.IsType<RestorePlan.NewDisk>(RestorePlan.For(Manifest(db), "other", false, Target(), [home], null));
    }

    [Fact]
    public void The_backup_of_a_snapshot_does_not_recreate_its_disk_in_place() =>
        Assert.Throws<Refusal>(() => RestorePlan.For(Manifest(db) with { Snapshot = true }, null, true, null, [Target()], null));

    [Fact]
    public void The_backup_of_a_snapshot_does_not_replace_the_disk_that_was_merged_into_its_volume() =>
        Assert.Throws<Refusal>(() => RestorePlan.For(Manifest(db) with { Snapshot = true }, null, true, null, [Target(db)], null));

    [Fact]
    public void The_backup_of_a_snapshot_does_not_get_the_id_of_its_lost_disk() =>
        Assert.IsType<RestorePlan.NewDisk>(RestorePlan.For(Manifest(db) with { Snapshot = true }, null, false, null, [Target()], null));

    [Fact]
    public void In_place_looks_only_in_the_domain_that_the_user_has_named() =>
        Assert.Equal("NotFound", Outcome(() => RestorePlan.For(Manifest(db), null, inPlace: true, Target(), [Target(db)], null)));

    [Theory]
    [InlineData("exists", false, "replace 00000065")]
    [InlineData("renamed and snapshotted", false, "replace 00000032")]
    [InlineData("exists", true, "keep")]
    [InlineData("template", true, "keep")]
    [InlineData("gone", true, "recreate as db")]
    [InlineData("only snapshots", false, "recreate as db")]
    [InlineData("name taken", false, "recreate as ")]
    [InlineData("template", false, "NotFound")]
    [InlineData("silent domain", false, "NotFound")]
    [InlineData("protected", false, "Conflict")]
    [InlineData("active", false, "Conflict")]
    [InlineData("has a branch", false, "Conflict")]
    public void A_disk_of_a_guest_is_rolled_back_by_its_id(string state, bool isReadOnly, string expected) =>
        Assert.Equal(expected, Outcome(() => RollbackPlan.For(Manifest(db), isReadOnly, [TargetOf(state)], SilentOf(state))));

    [Fact]
    public void Neither_of_two_disks_with_one_id_is_replaced_unless_its_domain_is_named()
    {
        RestoreTarget[] both = [Target(db), Target(db)];

        Assert.Equal("Conflict", Outcome(() => RollbackPlan.For(Manifest(db), isReadOnly: false, both, null)));
        Assert.Contains("--domain", Assert.Throws<Refusal>(() => RestorePlan.For(Manifest(db), null, true, null, both, null)).Message);
        Assert.StartsWith("replace", Outcome(() => RestorePlan.For(Manifest(db), null, true, both[0], both[1..], null)));
    }

    static string? SilentOf(string state) => state == "silent domain" ? "nas" : null;

    static RestoreTarget TargetOf(string state) => state switch
    {
        "exists" => Target(db),
        "active" => Target(db with { ActiveOn = [Other] }),
        "protected" => Target(db with { Protected = true }),
        "tree" => Target(db with { Format = "tree" }),
        "template" => Target(db with { Role = "template", Part = VolumePart.Template }),
        "renamed" => Target(db with { Alias = "shop" }),
        "renamed and snapshotted" => Target(db with { Alias = "shop", Volume = Id(50) }),
        "only snapshots" => Target(db with { Alias = "db@monday", Part = VolumePart.Retired }),
        "only a branch" => Target(Disk(2, "trial") with { Image = db.Image }),
        "has a branch" => Target(db, Disk(2, "trial") with { Image = db.Image }),
        "renamed and name taken" => Target(db with { Alias = "broken" }, Disk(2, "db")),
        "name taken" => Target(Disk(2, "db")),
        "two of the name" => Target(db, Disk(2, "db")),
        _ => Target(),
    };

    static string Outcome(Func<RestorePlan?> decide)
    {
        try
        {
            return decide() switch
            {
                RestorePlan.Replace replace => $"replace {replace.Disk.Volume[..8]}",
                RestorePlan.Recreate recreate => $"recreate as {recreate.Alias}",
                RestorePlan.NewDisk copy => $"new disk: {copy.Obstacle}",
                _ => "keep",
            };
        }
        catch (Refusal refused)
        {
            return $"{refused.Code}";
        }
    }
}
