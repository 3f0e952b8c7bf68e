using OvirtSpm.Api.Http;

namespace OvirtSpm.Api.Client;

/// <summary>Port: another host's node, as live tasks, migrations and restarts use it.</summary>
interface IPeerNode : IStoragePool, IRestartTarget, IGuestPeer
{
    string Address { get; }

    Task<StatusReply> StatusAsync();

    Task<PeerReply> AskPeerAsync(PeerStep step);

    /// <summary>The guests that name the disk, as that host sees them.</summary>
    Task<IReadOnlyList<DefinedGuestReply>> DefinitionsAsync(string disk);
}
