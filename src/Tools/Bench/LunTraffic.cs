namespace OvirtSpm.Tools.Bench;

/// <summary>Counts the requests of each process on <see cref="FuseLuns"/>.</summary>
sealed class LunTraffic
{
    readonly Lock gate = new();
    readonly Dictionary<int, int> processOfThread = [];
    readonly Dictionary<int, (long Requests, long BytesRead)> totals = [];

    public (long Requests, long BytesRead) Of(NodeProcess node)
    {
        lock (gate)
        {
            return totals.GetValueOrDefault(node.Process.Pid);
        }
    }

    public void Serve(LunRequest request)
    {
        lock (gate)
        {
            if (!processOfThread.TryGetValue(request.Thread, out var process))
            {
                process = processOfThread[request.Thread] = ProcessOf(request.Thread);
            }
            var (requests, bytesRead) = totals.GetValueOrDefault(process);
            totals[process] = (requests + (request.IsContinuation ? 0 : 1), bytesRead + (request.IsRead ? request.DataBytes : 0));
        }
        request.Complete();
    }

    /// <returns>0 if the thread has exited.</returns>
    static int ProcessOf(int thread)
    {
        const string Key = "Tgid:";
        try
        {
            var line = File.ReadLines($"/proc/{thread}/status").First(line => line.StartsWith(Key, StringComparison.Ordinal));
            return int.Parse(line[Key.Length..]);
        }
        catch (IOException)
        {
            return 0;
        }
    }
}
