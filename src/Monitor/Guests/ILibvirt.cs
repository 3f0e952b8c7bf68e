namespace OvirtSpm.Monitor.Guests;

/// <summary>Port: the libvirt daemon of this host.</summary>
public interface ILibvirt
{
    IGuestMonitor MonitorOf(Guid domain);

    /// <returns>Null when libvirt cannot be reached, so the domain may still be running.</returns>
    Task<bool?> IsActiveAsync(Guid domain, CancellationToken stop);
}

/// <summary><c>libvirt:UUID</c> takes the place of a QMP socket's path for a guest that is watched through libvirt.</summary>
public static class LibvirtAddress
{
    private const string Scheme = "libvirt:";

    public static string Of(Guid domain) => $"{Scheme}{domain}";

    /// <returns>The domain's UUID; null if the address is not a valid libvirt address.</returns>
    public static Guid? DomainOf(string address) =>
        address.StartsWith(Scheme, StringComparison.Ordinal) && Guid.TryParseExact(address[Scheme.Length..], "D", out var domain)
            ? domain : null;
}
