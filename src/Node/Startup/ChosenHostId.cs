using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Startup;

/// <summary>The host id that this node chose for itself: it takes the same one after a restart.</summary>
/// <remarks>The line names pool and machine, too. The state directory of a copied machine, or of another pool, says nothing.</remarks>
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
        catch (IOException full)
        {
            // On a disk without space, too, guests want to go on.
            log.Warn($"host id {id} could not be saved: {full.Message}. Free some space there; "
                + "otherwise this node picks a new host id when it restarts");
        }
    }
}
