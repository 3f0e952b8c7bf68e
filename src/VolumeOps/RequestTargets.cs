namespace OvirtSpm.VolumeOps;

/// <summary>Reads the request id and the volume references of a changing request.</summary>
static class RequestTargets
{
    /// <returns>Null if the request has no id, or fetches a template, which does no harm when it is repeated.</returns>
    public static string? IdOf(IPoolRequest request) => request switch
    {
        FetchTemplateRequest => null,
        ITaskRequest asked => asked.Request,
        ExtendVolumeRequest asked => asked.Request,
        ForgetTemplateRequest asked => asked.Request,
        _ => null,
    };

    /// <summary>The existing volumes of this domain that a request names, with the one that it acts on first.</summary>
    public static IEnumerable<string> Of(IPoolRequest request)
    {
        IEnumerable<string?> references = request switch
        {
            CreateVolumeRequest asked => [asked.Replaces, asked.Parent, asked.Source],
            ArrivalRequest => [],
            VolumeChange.CreateSnapshot asked => [asked.Volume, .. asked.With ?? []],
            ITaskRequest asked => [asked.Volume],
            ExtendVolumeRequest asked => [asked.Volume],
            RefreshVolumeRequest asked => [asked.Volume],
            ForgetTemplateRequest asked => [asked.Template],
            LiveStep.Departure asked => [$"{asked.Volume}"],
            LiveStep.Join asked => [$"{asked.Volume}"],
            _ => [],
        };
        return references.OfType<string>();
    }

    /// <summary>Replaces the name by the UUID, so that the handler acts on the volume that was admitted.</summary>
    public static IPoolRequest Resolved(IPoolRequest request, VolumeInfo volume) => request switch
    {
        // These derive their new volume's UUID from the name as typed, which is the same after the top has changed.
        VolumeChange.CreateSnapshot or VolumeChange.Revert => request,
        VolumeChange asked => asked with { Volume = volume.Name },
        DeleteVolumeRequest asked => asked with { Volume = volume.Name },
        ExtendVolumeRequest asked => asked with { Volume = volume.Name },
        ForgetTemplateRequest asked => asked with { Template = volume.Name },
        _ => request,
    };
}
