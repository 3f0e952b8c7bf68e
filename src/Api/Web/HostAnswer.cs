namespace OvirtSpm.Api.Web;

/// <param name="Look">Null if the host did not respond.</param>
/// <param name="Silence">The error, if the host did not respond.</param>
sealed record HostAnswer(HostLook? Look, string? Silence);
