using System.Security.Cryptography;
using OvirtSpm.Leases;

namespace OvirtSpm.Linux;

/// <summary>Uses the system's random source, so that hosts that start at the same instant make different choices.</summary>
public sealed class SystemChoice : IChoice
{
    public static SystemChoice Instance { get; } = new();

    public int Pick(int count, string what) => RandomNumberGenerator.GetInt32(count);
}
