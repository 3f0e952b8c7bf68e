using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using OvirtSpm.Coordination;

namespace OvirtSpm.Guests.Host;

/// <summary>Asks guest agents for their IP addresses. Of an agent's text, only what parses as an address is used.</summary>
/// <remarks>
/// A silent agent occupies one of libvirt's 20 workers for seconds, also after its client has gone. So each agent has at most one open
/// query, and those that were silent before take turns apart from the others.
/// </remarks>
sealed partial class AgentAddresses(ILibvirtDomains libvirt)
{
    const int MostAddresses = 16;

    static readonly SemaphoreSlim Turns = new(6), SilentTurns = new(2);

    readonly Dictionary<Guid, Task<string?>> open = [];
    readonly HashSet<Guid> silent = [];

    /// <param name="macs">The guest's own cards. If they have addresses, those of its containers and tunnels are left out.</param>
    /// <returns>Null if the agent has not answered within the limit.</returns>
    public async Task<List<string>?> TryReadAsync(Guid guest, IReadOnlyList<string> macs, CancellationToken limit)
    {
        Task<string?>? query;
        lock (open)
        {
            if (!open.TryGetValue(guest, out query) || query.IsCompleted)
            {
                open[guest] = query = AskAsync(guest, silent.Contains(guest) ? SilentTurns : Turns);
            }
        }
        try
        {
            return await query.WaitAsync(limit) is { } answer ? Parse(answer, macs) : null;
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }

    /// <param name="answer">Lines such as <c>if.0.hwaddr : MAC</c> and <c>if.0.addr.1.addr : IP</c>.</param>
    public static List<string> Parse(string answer, IReadOnlyList<string> macs)
    {
        List<IPAddress> own = [], others = [];
        var isOwnCard = false;
        foreach (Match line in Field().Matches(answer))
        {
            var (key, value) = (line.Groups[1].Value, line.Groups[2].Value.Trim());
            if (key is "name" or "hwaddr")
            {
                isOwnCard = key == "hwaddr" && macs.Contains(value, StringComparer.OrdinalIgnoreCase);
            }
            else if (IPAddress.TryParse(value, out var address) && IsReachable(address))
            {
                (isOwnCard ? own : others).Add(address);
            }
        }
        var ordered = (own is [] ? others : own).Distinct().OrderBy(address => address.AddressFamily != AddressFamily.InterNetwork);
        return [.. ordered.Take(MostAddresses).Select(address => $"{address}")];
    }

    static bool IsReachable(IPAddress address) =>
        !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal && address.GetAddressBytes() is not [169, 254, _, _];

    async Task<string?> AskAsync(Guid guest, SemaphoreSlim turns)
    {
        string? answer = null;
        using (await turns.EnterAsync())
        {
            try
            {
                answer = await libvirt.InterfacesAsync(guest);
            }
            catch (Refusal failed)
            {
                DiagnosticLog.Tasks.Debug($"the agent of guest {guest} has not reported its addresses: {PlainText.Line(failed.Message)}");
            }
        }
        lock (open)
        {
            open.Remove(guest);
            _ = answer is null ? silent.Add(guest) : silent.Remove(guest);
        }
        return answer;
    }

    [GeneratedRegex(@"^if\.\d+\.(name|hwaddr|addr\.\d+\.addr) *:(.*)$", RegexOptions.Multiline)]
    private static partial Regex Field();
}
