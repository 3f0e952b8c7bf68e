namespace OvirtSpm.Api.Web;

/// <param name="Report">Null if the host did not respond.</param>
/// <param name="Silence">The error, if the host did not respond.</param>
sealed record HostAnswer(HostReport? Report, string? Silence);
