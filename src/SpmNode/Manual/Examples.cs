namespace OvirtSpm.SpmNode.Manual;

/// <summary>The examples in the help of everyday commands.</summary>
static class Examples
{
    public static readonly string[] All = """
        spm init --domain /dev/mapper/pool
        spm join --domain /dev/mapper/pool
        spm disk create db 20G
        spm disk create web --template debian
        spm disk info db
        spm disk clone db db-test
        spm disk clone db@monday db-monday
        spm disk import old.qcow2 --format qcow2 --name db
        spm disk export db db.qcow2 --format qcow2
        spm disk resize db 30G
        spm disk resize db +10G
        spm disk rename db mail
        spm disk snapshot db monday
        spm disk revert db monday
        spm disk backup db --to /backup --auto
        spm disk restore /backup --disk db --name db-restored
        spm disk restore /backup --disk db --in-place
        spm disk compact db
        spm disk move db --to-domain nas
        spm disk protect db
        spm disk unprotect db
        spm disk delete db-test
        spm snapshot create db monday
        spm snapshot create --guest web --name before-update
        spm snapshot list db
        spm snapshot revert db monday
        spm snapshot revert --guest web before-update
        spm snapshot delete db@monday
        spm backup create db --to /backup --auto
        spm backup create --all --to /backup --auto --keep 14
        spm backup list /backup
        spm backup verify /backup
        spm backup restore /backup --disk db --name db-restored
        spm backup restore /backup --disk db --in-place
        spm backup prune /backup --keep 14
        spm template add debian.qcow2.xz --format qcow2 --name debian
        spm template delete debian
        spm guest attach web db
        spm guest detach web db
        spm guest import web
        spm guest info web
        spm guest start web --on auto
        spm guest migrate web --to host2
        spm guest clone golden web1 web2 --restart --start
        spm guest delete web --disks
        spm host maintenance host2 on
        spm host maintenance host2 off --bring-back
        spm domain drain old --to-domain new
        spm events --since 2h
        """.Split('\n');

    /// <param name="command">The full name of a command, or of a group, which gets the first example of each command.</param>
    public static IEnumerable<string> Of(string command, bool isGroup) =>
        All.Where(line => line.StartsWith($"{command} ", StringComparison.Ordinal)).DistinctBy(line => isGroup ? line.Split(' ')[2] : line);
}
