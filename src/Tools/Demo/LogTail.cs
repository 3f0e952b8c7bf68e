namespace OvirtSpm.Tools.Demo;

/// <summary>Reads the end of a child's log, for the message about its exit.</summary>
static class LogTail
{
    const int LongestBytes = 1500;

    public static string Of(string path)
    {
        try
        {
            using var log = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            log.Seek(-Math.Min(log.Length, LongestBytes), SeekOrigin.End);
            using var reader = new StreamReader(log);
            return reader.ReadToEnd().Trim() is { Length: > 0 } text ? text : "it logged nothing";
        }
        catch (IOException)
        {
            return "it left no log";
        }
    }
}
