namespace OvirtSpm.Api.Http;

/// <summary>G12: the two connections that the nodes carry for a migration.</summary>
static class MigrationStreams
{
    public const string Libvirt = "libvirt", Memory = "memory";
}
