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

    /// <summary>H24: null for the default, which is false.</summary>
    public bool? RestartGuests { get; init; }

    public string Format() => JsonSerializer.Serialize(this, indented) + "\n";

    public void Write(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        FileReplacement.Write(path, Encoding.UTF8.GetBytes(Format()), FileReplacement.Readable, replace: false);
    }
}
