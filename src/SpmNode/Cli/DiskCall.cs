using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>One run of a disk or snapshot command, through a node or directly on the storage.</summary>
sealed class DiskCall(ParseResult parsed, CancellationToken stop)
{
    static readonly Option<string> lun = CommonOptions.Lun(), url = CommonOptions.Url();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> wait = CommonOptions.Wait(), json = CommonOptions.Json();

    public bool AsJson => parsed.GetValue(json);

    public CancellationToken Stop => stop;

    public (string? Lun, string? Url) Target => CommonOptions.Target(parsed, lun, url);

    /// <summary>Adds the common options and the action to a command.</summary>
    public static Command Define(Command command, Func<ParseResult, DiskCall, Task> act, bool writes = true)
    {
        Array.ForEach<Option>(writes ? [lun, url, sectorSize, wait, json] : [lun, url, sectorSize, json], command.Add);
        command.SetAction((parsed, stop) => act(parsed, new DiskCall(parsed, stop)));
        return command;
    }

    /// <summary>Splits <c>DISK@SNAPSHOT</c>.</summary>
    public static (string Disk, string? Snapshot) Split(string typed) =>
        typed.LastIndexOf('@') is > 0 and var at ? (typed[..at], typed[(at + 1)..]) : (typed, null);

    public IStoragePool Open(bool writes = false) => StorageKinds.OpenPool(parsed, Target, sectorSize, writes ? wait : null);

    public async Task<T> AskAsync<T>(IPoolRequest<T> request)
    {
        await using var pool = Open(writes: !request.OnlyReads);
        return await pool.AskAsync(request);
    }

    public async Task<T> ReadAsync<T>(Func<DiskCatalog, Task<T>> read)
    {
        await using var pool = Open();
        return await read(new DiskCatalog(CommandContext.Create(AsJson, stop), pool));
    }

    public async Task<VolumeReply> FindAsync(string disk)
    {
        await using var pool = Open();
        return await DiskCatalog.FindAsync(pool, disk);
    }

    /// <param name="what">The label of the progress bar.</param>
    public async Task<TaskReply> RunAsync(string what, DiskRequest request)
    {
        await using var pool = Open(writes: true);
        return await DiskOutput.RunAsync(what, AsJson, pool, request, stop);
    }

    /// <summary>Runs an operation, and prints the resulting volume or a sentence about it.</summary>
    public async Task ChangeAsync(string what, DiskRequest request, Func<VolumeReply, string> describe)
    {
        var volume = RunningGuest.ResultOf(await RunAsync(what, request));
        Print(volume, describe(volume));
    }

    public void Print<T>(T reply, string sentence) => Output.Print(AsJson, reply, PlainText.Line(sentence));
}
