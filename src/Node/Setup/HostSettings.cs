using System.Text;
using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Setup;

/// <summary>The settings of this host's node, as <c>spm init</c> and <c>spm join</c> write them.</summary>
/// <param name="Lun">By a name that does not change with the order in which disks are found.</param>
/// <param name="Name">Null: the machine's own.</param>
sealed record HostSettings(string Lun, string? Name, string Listen, string Watchdog, string Activation = "auto")
{
    /// <summary>Where the service reads them.</summary>
    public const string DefaultFile = "/etc/spm/node.json";

    static readonly JsonSerializerOptions indented = new(WireJson.Options) { WriteIndented = true };

    public string Format() => JsonSerializer.Serialize(this, indented) + "\n";

    /// <exception cref="Refusal">This host has settings already.</exception>
    public static void RefuseSecond(string path)
    {
        if (File.Exists(path))
        {
            throw Refusal.Conflict($"this host is already set up: {path} exists. 'spm doctor' checks the setup, and "
                + "'spm domain attach' adds another domain. To start over, stop the node and remove that file.");
        }
    }

    public void Write(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        FileReplacement.Write(path, Encoding.UTF8.GetBytes(Format()), FileReplacement.Readable, replace: false);
    }
}
