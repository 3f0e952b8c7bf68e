namespace OvirtSpm.Api.Web;

/// <param name="Look">Null when it did not answer.</param>
/// <param name="Silence">Why.</param>
sealed record HostAnswer(HostLook? Look, string? Silence);
