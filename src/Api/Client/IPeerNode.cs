namespace OvirtSpm.Api.Client;

/// <summary>Port: another host's node, as live tasks and migrations use it.</summary>
interface IPeerNode : IStoragePool
{
    string Address { get; }

    Task<StatusReply> StatusAsync();

    Task<PeerReply> AskPeerAsync(PeerStep step);
}
