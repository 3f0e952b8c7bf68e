using System.Text;
using OvirtSpm.Coordination;
using OvirtSpm.Formats.Journal;

namespace OvirtSpm.Storage.Local.Kernel;

/// <summary>R24: the outcomes of a local domain's latest requests. Only the store's owner uses the file.</summary>
/// <remarks>
/// Each line is <c>STATE ID KIND VOLUME</c>. A change is <c>begun</c> before it runs, and then <c>done</c> or <c>failed</c>.
/// <c>forgotten</c> stands for the discarded outcomes of a client. A line that a crash has cut off is ignored.
/// </remarks>
/// <param name="note">Receives a warning if the file cannot be written. The outcomes are then kept in memory.</param>
sealed class RequestFile(string folder, Action<string> note) : IRequestLog
{
    const string Begun = "begun", Done = "done", Failed = "failed", Forgotten = "forgotten";
    const int MostLines = 2 * JournalState.Answers;

    readonly Lock gate = new();
    readonly string path = $"{folder}/requests";
    readonly JournalState state = new();
    readonly Dictionary<RequestId, JournalRecord.Answered> begun = [];
    int lines;
    bool hasWarned;

    /// <summary>Reads the file, and decides from the volumes whether an interrupted creation or deletion took effect.</summary>
    public async Task LoadAsync(ILocalStore store)
    {
        string[] stored = [];
        Try(() => stored = File.Exists(path) ? File.ReadAllLines(path) : []);
        Array.ForEach(stored, Apply);
        lines = stored.Length;
        foreach (var change in begun.Values.ToList())
        {
            var exists = await store.FindAsync(change.Volume) is not null;
            var tookEffect = (change.Kind, exists) is (OperationKind.Create, true) or (OperationKind.Remove, false);
            Write(tookEffect ? Done : Failed, change, flushes: true);
        }
    }

    public (JournalRecord.Answered? Answer, bool IsForgotten, bool IsOpen) Find(RequestId request)
    {
        lock (gate)
        {
            return (state.Find(request), state.IsForgotten(request), IsOpen: false);
        }
    }

    public void Keep(JournalRecord.Answered record) => Write(Done, record, flushes: false);

    public async Task<T> RunAsync<T>(JournalRecord.Answered done, Func<Task<T>> change)
    {
        Write(Begun, done, flushes: true);
        var outcome = Failed;
        try
        {
            var reply = await change();
            outcome = Done;
            return reply;
        }
        finally
        {
            Write(outcome, done, flushes: true);
        }
    }

    static string LineOf(string outcome, JournalRecord.Answered record) => $"{outcome} {record.Request} {record.Kind} {record.Volume}";

    static string LineOf(JournalRecord record) => record is JournalRecord.Forgotten old
        ? LineOf(Forgotten, RequestMemory.NoteOf(new RequestId(old.Host, old.Instance, old.Counter), Guid.Empty))
        : LineOf(Done, (JournalRecord.Answered)record);

    void Apply(string line)
    {
        if (line.Split(' ') is not [var outcome, var key, var name, var uuid] || !RequestId.TryParse(key, out var id)
            || !Enum.TryParse<OperationKind>(name, out var kind) || !Guid.TryParseExact(uuid, "D", out var volume))
        {
            return;
        }
        var record = new JournalRecord.Answered(id, kind, volume, OperationOutcome.Done);
        begun.Remove(id);
        switch (outcome)
        {
            case Begun:
                begun[id] = record;
                break;
            case Done:
                state.Apply(record);
                break;
            case Forgotten:
                state.Apply(new JournalRecord.Forgotten(id.Host, id.Instance, id.Counter));
                break;
        }
    }

    void Write(string outcome, JournalRecord.Answered record, bool flushes)
    {
        var line = LineOf(outcome, record);
        lock (gate)
        {
            Apply(line);
            Try(++lines > MostLines || !File.Exists(path) ? Rewrite : () => Append(line, flushes));
        }
    }

    void Append(string line, bool flushes)
    {
        using var file = new FileStream(path, FileMode.Append, FileAccess.Write, FileShare.ReadWrite);
        // The line break comes first, so that it ends a line that was cut off.
        file.Write(Encoding.UTF8.GetBytes($"\n{line}"));
        if (flushes)
        {
            FileFlush.ToStorage(file);
        }
    }

    void Rewrite()
    {
        List<string> kept = [.. state.ToRecords().Select(LineOf), .. begun.Values.Select(change => LineOf(Begun, change))];
        const UnixFileMode ownersOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        Directory.CreateDirectory(folder, ownersOnly | UnixFileMode.UserExecute);
        FileReplacement.Write(path, Encoding.UTF8.GetBytes(string.Join('\n', kept)), ownersOnly, replace: true);
        lines = kept.Count;
    }

    /// <summary>A full or read-only root file system must not keep the domain from working.</summary>
    void Try(Action access)
    {
        try
        {
            access();
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            if (!hasWarned && failed is IOException)
            {
                hasWarned = true;
                note($"request ids are remembered only until this process ends, because {path} is not usable: {failed.Message}");
            }
        }
    }
}
