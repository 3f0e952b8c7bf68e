using OvirtSpm.Api.Client;
using OvirtSpm.VolumeOps.Copies;

namespace OvirtSpm.Api.Channels;

/// <summary>Sends one step of <see cref="DelegationSteps"/> to the SPM.</summary>
delegate Task DelegationStep(string step, long bytes = 0);

/// <summary>R55: lets a host that is not the SPM move the data of a transfer between its own client and the storage.</summary>
/// <param name="connect">Returns the client for the node at a URL.</param>
/// <param name="holdsHostId">Whether this host's lease is valid.</param>
sealed class TransferDelegate(IDelegatedStorage storage, Func<string, NodeClient> connect, Func<bool> holdsHostId, TimeProvider clock)
{
    public async Task<IChannelDisk> OpenAsync(string spmUrl, string transfer)
    {
        var spm = connect(spmUrl);
        var described = await spm.DelegateAsync(transfer, new DelegationRequest(DelegationSteps.Describe));
        var writer = $"{Guid.NewGuid()}";
        async Task AskAsync(string step, long bytes)
        {
            try
            {
                await spm.DelegateAsync(transfer, new(step, described.Session, writer, bytes));
            }
            catch (Refusal silent) when (silent.TransportError is { } why)
            {
                // The reason lets the command start over after a quick takeover.
                throw Refusal.Unavailable(SpmSilence.Of(null, spmUrl).Describe(why)).Because(FailoverReasons.SpmLost);
            }
        }

        List<ImageLayer> layers = [.. described.Layers.Select(ImageLayer.Of)];
        if (!described.IsUpload)
        {
            return DelegatedDownload.Start(await storage.OpenAsync(layers), AskAsync, clock);
        }
        var upload = new DelegatedUpload(described.SizeBytes, AskAsync, holdsHostId, clock);
        await upload.OpenAsync(storage, layers[0]);
        return upload;
    }
}
