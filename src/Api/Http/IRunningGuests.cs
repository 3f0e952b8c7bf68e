namespace OvirtSpm.Api.Http;

/// <summary>The guests that this host's libvirt runs, and where they could go.</summary>
interface IRunningGuests
{
    RunningGuestsReply List();

    /// <summary>H31: finds the destinations of a migration, and promises the guest's memory on the first.</summary>
    /// <param name="guest">The name of a running guest.</param>
    /// <param name="allowed">The hosts that may run it; null for all.</param>
    /// <param name="to">The name or host id of the only host to consider.</param>
    /// <param name="note">Receives a remark for each medium that had to be ejected.</param>
    /// <returns>The hosts, best first.</returns>
    /// <exception cref="Refusal">The guest cannot migrate.</exception>
    Task<List<HostReply>> ChooseAsync(string guest, IReadOnlyList<string>? allowed, string? to, bool force, Action<string> note);
}
