namespace OvirtSpm.Tests.Shared;

/// <summary>When a test gives up waiting. The limit only ends a hang: it is far above what the slowest busy machine needs.</summary>
static class Hang
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
}
