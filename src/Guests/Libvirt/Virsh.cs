using System.Xml.Linq;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Libvirt;

/// <summary>
/// Runs <c>virsh</c>, for the rare changes of a domain. Only XML and UUIDs are read from it: its tables are no stable format.
/// </summary>
static class Virsh
{
    const string Connect = "--connect=qemu:///system";

    public static Task<string> RunAsync(string verb, string domain, params string[] arguments) =>
        HostTool.RunAsync("libvirt-clients", "virsh", [Connect, verb, "--domain", domain, .. arguments]);

    /// <param name="arguments">The last one takes the file.</param>
    public static async Task<string> RunAsync(string verb, string domain, XElement document, params string[] arguments)
    {
        var file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, $"{document}");
            return await RunAsync(verb, domain, [.. arguments, file]);
        }
        finally
        {
            File.Delete(file);
        }
    }

    public static Task<string> ListPersistentAsync() =>
        HostTool.RunAsync("libvirt-clients", "virsh", Connect, "list", "--all", "--persistent", "--uuid");
}
