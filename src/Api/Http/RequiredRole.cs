namespace OvirtSpm.Api.Http;

/// <summary>Endpoint metadata: the least role that may use a route. <see cref="Access"/> refuses a route that has none.</summary>
sealed record RequiredRole(Role Least);
