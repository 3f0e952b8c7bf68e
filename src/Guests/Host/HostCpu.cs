using System.Security.Cryptography;
using System.Text;

namespace OvirtSpm.Guests.Host;

/// <summary>Names this host's CPU, so that two hosts have the same name only if their CPUs have the same model and features.</summary>
static class HostCpu
{
    /// <summary>The fields of x86, Arm and POWER.</summary>
    static readonly string[] ModelFields = ["vendor_id", "cpu family", "model", "model name", "CPU implementer", "CPU part", "cpu"];

    /// <summary>The kernel's own flags, which change with its updates, and which no guest sees.</summary>
    static readonly string[] KernelFlags =
        ["pti", "ibrs_enhanced", "ibpb_exit_to_user", "invpcid_single", "cpuid_fault", "tsc_known_freq", "split_lock_detect", "user_shstk"];

    public static string Read() => NameOf(File.ReadLines("/proc/cpuinfo"));

    /// <param name="lines">The lines of <c>/proc/cpuinfo</c>, of which only those of the first CPU are read.</param>
    public static string NameOf(IEnumerable<string> lines)
    {
        Dictionary<string, string> fields = [];
        foreach (var line in lines.TakeWhile(line => line.Trim() is not ""))
        {
            if (line.Split(':', 2, StringSplitOptions.TrimEntries) is [var key, var value])
            {
                fields[key] = value;
            }
        }
        var flags = (fields.GetValueOrDefault("flags") ?? fields.GetValueOrDefault("Features") ?? "").Split(' ').Except(KernelFlags);
        var facts = ModelFields.Select(fields.GetValueOrDefault).Concat(flags.Order(StringComparer.Ordinal));
        var digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', facts))));
        return $"{fields.GetValueOrDefault("model name") ?? "the CPU"} ({digest[..8]})";
    }
}
