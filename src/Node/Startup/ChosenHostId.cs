using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Startup;

/// <summary>Saves the host id that this node has chosen, for reuse after a restart.</summary>
/// <remarks>The file also names the pool and the machine, so it is ignored on a cloned machine or with another pool.</remarks>
sealed class ChosenHostId(string state, Guid domain, Guid machine)
{
    string File => Path.Combine(state, "host-id");

    string Owner => $"{domain} {machine} ";

    public int? Read()
    {
        try
        {
            var line = System.IO.File.ReadAllText(File).Trim();
            return line.StartsWith(Owner, StringComparison.Ordinal) && int.TryParse(line[Owner.Length..], NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                && id is >= 1 and <= HostIdChoice.Last ? id : null;
        }
        catch (Exception absent) when (absent is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public void Keep(int id, ILogger log)
    {
        if (Read() == id)
        {
            return;
        }
        try
        {
            FileReplacement.Write(File, Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Owner}{id}\n")), FileReplacement.Readable, replace: true);
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException)
        {
            // A full disk must not keep the node from serving its guests. The next start finds the host id on the storage.
            log.Warn($"host id {id} could not be saved: {failed.Message}");
        }
    }
}
