namespace OvirtSpm.Api.Tasks;

/// <summary>R55: the SPM's answers to the host that moves the data of a transfer.</summary>
static class Delegations
{
    /// <param name="cancel">Cancels the upload's task.</param>
    public static async Task<DelegationReply> AnswerAsync(Upload upload, DelegationRequest request, Action cancel)
    {
        var reply = new DelegationReply(upload.Session, IsUpload: true, upload.SizeBytes, []);
        if (request.Step == DelegationSteps.Describe)
        {
            return reply with { Layers = [(upload.Target ?? throw NotDelegable()).Describe()] };
        }
        RequireSession(upload.Session, request);
        var writer = request.Writer ?? throw Refusal.Invalid("the request names no writer.");
        switch (request.Step)
        {
            case DelegationSteps.Confirm:
                await upload.DelegateAsync(writer, request.Bytes);
                upload.LimitSilence(NodeTransfers.SilenceLimit);
                break;
            case DelegationSteps.Grow:
                await upload.GrowAsync(writer, request.Bytes);
                break;
            case DelegationSteps.Complete:
                await upload.AcceptAsync(writer);
                upload.LimitSilence(null);
                break;
            case DelegationSteps.Abandon when upload.Release(writer):
                cancel();
                break;
            default:
                throw Refusal.Invalid($"the step '{request.Step}' does not apply to this upload.");
        }
        return reply;
    }

    /// <param name="cancel">Cancels the download's task.</param>
    public static async Task<DelegationReply> AnswerAsync(Download download, DelegationRequest request, Action cancel)
    {
        if (request.Step != DelegationSteps.KeepAlive)
        {
            await download.ConfirmAsync();
        }
        var reply = new DelegationReply(download.Session, IsUpload: false, download.SizeBytes, []);
        if (request.Step == DelegationSteps.Describe)
        {
            return reply with { Layers = [.. (download.Chain ?? throw NotDelegable()).Select(layer => layer.Describe())] };
        }
        RequireSession(download.Session, request);
        download.LimitSilence(request.Step == DelegationSteps.Complete ? null : NodeTransfers.SilenceLimit);
        if (request.Step == DelegationSteps.Abandon)
        {
            cancel();
        }
        return reply;
    }

    static void RequireSession(string session, DelegationRequest request)
    {
        if (request.Session != session)
        {
            throw Refusal.Conflict("the transfer has ended, and another one has its id now. Start again.");
        }
    }

    static Refusal NotDelegable() => Refusal.Conflict("only the SPM can move the data of this transfer.");
}
