using System.Text;
using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Setup;

/// <summary>The settings of this host's node, as <c>spm init</c> and <c>spm join</c> write them.</summary>
/// <param name="Lun">A persistent name, independent of the order in which devices are discovered.</param>
/// <param name="Name">The node's name; null for the host name.</param>
sealed record HostSettings(string Lun, string? Name, string Listen, string Watchdog, string Activation = "auto")
{
    /// <summary>The file that the systemd service reads.</summary>
    public const string DefaultFile = "/etc/spm/node.json";

    static readonly JsonSerializerOptions indented = new(WireJson.Options) { WriteIndented = true };

    /// <summary>R64: null for the default, which is false.</summary>
    public bool? SeparateNetworks { get; init; }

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
