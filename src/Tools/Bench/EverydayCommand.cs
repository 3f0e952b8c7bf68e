namespace OvirtSpm.Tools.Bench;

/// <summary>A command of <see cref="CommandsBench"/>, and the request with which a client of the API gets the same.</summary>
/// <param name="Words">The command line, whose words are separated by blanks.</param>
/// <param name="Request">The method and the path.</param>
/// <param name="Body">The request's JSON, if it has one.</param>
sealed record EverydayCommand(string Name, string Words, string Request, string? Body = null)
{
    /// <summary>The commands of one round, in their order. The queries ask about what the changes before them have made.</summary>
    /// <param name="round">Makes the names of the new disk and snapshots unique.</param>
    /// <param name="guest">The number of a guest of the <see cref="SitePool"/>, and of its disk.</param>
    public static List<EverydayCommand> Round(int round, int guest)
    {
        var (name, disk, fresh) = (SitePool.GuestName(guest), SitePool.DiskName(guest), $"new{round}");
        var snapshot = $$"""{"name":"{{fresh}}"}""";
        return
        [
            new("disk create", $"disk create {fresh} 10G", "POST v1/disks", $$"""{"name":"{{fresh}}","sizeBytes":{{10L << 30}}}"""),
            new("disk snapshot", $"disk snapshot {fresh} {fresh}", $"POST v1/disks/{fresh}/snapshots", snapshot),
            new("disk delete", $"disk delete {fresh} --yes", $"DELETE v1/disks/{fresh}"),
            new("snapshot create --guest", $"snapshot create --guest {name} --name {fresh}", $"POST v1/definitions/{name}/snapshots",
                snapshot),
            new("status", "status", "GET v1/status"),
            new("health", "health", "GET v1/health"),
            new("host list", "host list", "GET v1/hosts"),
            new("disk list", "disk list", "GET v1/disks"),
            new("disk info", $"disk info {disk}", $"GET v1/disks/{disk}"),
            new("snapshot list", $"snapshot list {disk}", $"GET v1/volumes/{disk}/snapshots"),
            new("snapshot list --guest", $"snapshot list --guest {name}", $"GET v1/definitions/{name}/snapshots"),
            new("guest list --all", "guest list --all", "GET v1/definitions?all=true"),
            new("guest info", $"guest info {name}", $"GET v1/definitions/{name}"),
            new("task list", "task list", "GET v1/tasks"),
            new("events", "events", "GET v1/events"),
            new("completion of a disk", "complete -- disk info", "GET v1/volumes?staleSizes=true"),
        ];
    }
}
