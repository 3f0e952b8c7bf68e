using Microsoft.AspNetCore.Builder;

namespace OvirtSpm.Api.Http;

/// <summary>The routes of <see cref="IChannels"/>, which are never forwarded, and the SPM's part in a delegated transfer.</summary>
static class ChannelRoutes
{
    /// <summary>A channel whose storage hangs must not keep the node from stopping. Its map entry then stays.</summary>
    static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(5);

    public static void Map(WebApplication app, INodeService node, IChannels? channels)
    {
        app.Lifetime.ApplicationStopping.Register(() => channels?.AbandonAllAsync().Wait(StopLimit));
        app.MapPost("/v1/transfers/{transfer}/channels", Role.Operator, "open a channel for transfer {transfer}",
            (string transfer, ChannelRequest request) => Channels().OpenAsync(transfer, request));
        app.MapPost("/v1/channels/{channel}/content", Role.Operator, "use channel {channel}",
            (string channel, string ranges, int offset) => AnswerAsync(channel, Channels().TransferAsync(channel, ranges, offset)));
        app.MapPost("/v1/channels/{channel}/finish", Role.Operator, "finish channel {channel}",
            (string channel) => AnswerAsync(channel, Channels().CompleteAsync(channel)));
        app.MapDelete("/v1/channels/{channel}", Role.Operator, "close channel {channel}",
            (string channel) => AnswerAsync(channel, Channels().CloseAsync(channel)));
        app.MapPost("/v1/transfers/{transfer}/delegation", Role.Member, "move the data of transfer {transfer}",
            (string transfer, DelegationRequest request) => node.Transfers.DelegateAsync(transfer, request));

        IChannels Channels() => channels ?? throw Refusal.Conflict("this node has no channels.");
    }

    static async Task<ChannelReply> AnswerAsync(string channel, Task work)
    {
        await work;
        return new ChannelReply(channel);
    }
}
