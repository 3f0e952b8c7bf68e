namespace OvirtSpm.VolumeOps;

/// <summary>The one gate for requests that change volumes, on every kind of storage. A request that it refuses changes no disk.</summary>
/// <remarks>
/// It checks the request id, resolves the names, and then checks role and protection, text, and the uniqueness of a new name. A guest's
/// extend skips it, because nothing may delay that.
/// </remarks>
sealed class Admission(IAdmittedPool pool, IRequestLog log)
{
    readonly RequestMemory memory = new(log);
    readonly UniqueNames names = new(pool);
    readonly SemaphoreSlim remembering = new(1);

    /// <summary>For the requests that skip the other checks.</summary>
    public RequestDeduplicator Deduplicator => memory.Deduplicator;

    /// <summary>The id under which a handler journals an admitted request.</summary>
    public static RequestId? IdOf(string? request) => RequestId.TryParse(request, out var id) ? id : null;

    /// <param name="act">Executes the admitted request.</param>
    public async Task<TReply> RunAsync<TReply>(IPoolRequest<TReply> request, Func<IPoolRequest<TReply>, Task<TReply>> act)
    {
        if (request is ExtendVolumeRequest { HostId: not null } || request.OnlyReads)
        {
            return await act(request);
        }
        if (RequestTargets.IdOf(request) is not { } id)
        {
            return await AdmitAsync(request, act);
        }
        var typed = RequestTargets.Of(request).FirstOrDefault();
        List<Guid> digests = [RequestDigest.Of(request, typed)];
        var target = Guid.Empty;
        if (request is CreateVolumeRequest created)
        {
            target = Guid.TryParse(created.Volume, out var uuid) ? uuid : target;
        }
        else if (request is ArrivalRequest arrival)
        {
            digests = [RequestDigest.Of(request, arrival.Volume)];
        }
        else if (await TryResolveAsync(typed) is { } volume)
        {
            // A command may send the UUID at first, and the name when it is repeated with --request.
            digests.Add(RequestDigest.Of(request, volume.Name));
            target = volume.Uuid;
        }
        return await memory.RunOnceAsync(
            id, request, digests, target, () => AdmitAsync(request, act), done => RepeatAsync(request, done, act));
    }

    public async Task<RememberReply> RememberAsync(RememberRequest asked) =>
        memory.Remember(asked) is { } volume ? new($"{volume}", await pool.DescribeAsync(volume)) : new();

    /// <summary>Admits the departure of a disk to another domain.</summary>
    public async Task AdmitDepartureAsync(string reference)
    {
        await ShortPrefixRule.CheckAsync(pool, reference);
        await RememberNamesAsync(await TryResolveAsync(reference));
    }

    /// <summary>H9: only a node asks for this, so the rules that keep users from guest volumes do not apply.</summary>
    public Task<VolumeReply> RenameGuestVolumeAsync(VolumeInfo volume, string name, Func<VolumeChange, Task<VolumeReply>> act)
    {
        var rename = new VolumeChange.Rename(name + GuestLabel.Suffix, Unique: true) { Volume = volume.Name };
        return names.RunAsync(rename, volume, () => act(rename));
    }

    static bool MayEndName(IPoolRequest request) => request is DeleteVolumeRequest or ForgetTemplateRequest or LiveStep.Departure
        or LiveStep.Join or VolumeChange.Rename or VolumeChange.Merge or VolumeChange.Collapse or VolumeChange.Revert
        or VolumeChange.DeleteSnapshot or VolumeChange.Set { Description: not null } or CreateVolumeRequest { Replaces: not null };

    async Task<TReply> AdmitAsync<TReply>(IPoolRequest<TReply> request, Func<IPoolRequest<TReply>, Task<TReply>> act)
    {
        List<VolumeInfo?> volumes = [];
        foreach (var reference in RequestTargets.Of(request))
        {
            volumes.Add(await TryResolveAsync(reference));
        }
        await ShortPrefixRule.CheckAsync(pool, request);
        foreach (var volume in volumes.OfType<VolumeInfo>().Where(_ => request is not LiveStep))
        {
            await PartRules.CheckAsync(request, volume, pool);
        }
        var target = volumes.FirstOrDefault();
        TextRules.Check(request, target);
        return await names.RunAsync(request, target, async () =>
        {
            if (MayEndName(request))
            {
                await RememberNamesAsync(target);
            }
            return await act(target is null ? request : (IPoolRequest<TReply>)RequestTargets.Resolved(request, target));
        });
    }

    /// <summary>Builds the reply to a request that has already taken effect on this volume.</summary>
    async Task<TReply> RepeatAsync<TReply>(IPoolRequest<TReply> request, Guid volume, Func<IPoolRequest<TReply>, Task<TReply>> act)
    {
        if (request is DeleteVolumeRequest or ForgetTemplateRequest)
        {
            return (TReply)(object)new DeleteVolumeReply($"{volume}", 0, 0);
        }
        if (request is ExtendVolumeRequest extend)
        {
            // The smallest size allocates nothing, and returns the current segments.
            return await act((IPoolRequest<TReply>)(object)(extend with { Volume = $"{volume}", SizeBytes = 1, Request = null }));
        }
        if (await pool.DescribeAsync(volume) is { } known)
        {
            return (TReply)(object)known;
        }
        if (request is VolumeChange { IsMerge: true })
        {
            return (TReply)(object)VolumeReply.Merged($"{volume}");
        }
        var done = request is VolumeChange and not (VolumeChange.CreateSnapshot or VolumeChange.Revert) ? "changed" : "created";
        throw Refusal.NotFound($"volume {volume} was {done} by this request and has since been deleted.");
    }

    /// <returns>Null for an unknown or ambiguous reference, which the handler reports in its own words.</returns>
    async Task<VolumeInfo?> TryResolveAsync(string? reference) => reference is null ? null : await Refusal.OrNullAsync(
        () => pool.ResolveAsync(reference), unknown => unknown.Code is RefusalCode.NotFound or RefusalCode.Invalid or RefusalCode.Conflict);

    /// <summary>Stores the names that could pass for a UUID prefix before they are lost. A named parent may go with its disk.</summary>
    async Task RememberNamesAsync(VolumeInfo? volume)
    {
        if (volume is null)
        {
            return;
        }
        var layers = await pool.ImageOfAsync(volume);
        var chain = OvirtNames.LayersOf(volume, uuid => layers.FirstOrDefault(layer => layer.Uuid == uuid));
        foreach (var name in chain.Select(layer => layer.Alias).OfType<string>().Where(ShortPrefixRule.MayBePrefix))
        {
            await RememberNameAsync(name);
        }
    }

    async Task RememberNameAsync(string name)
    {
        using var turn = await remembering.EnterAsync();
        // A deletion must work in a full domain.
        await Refusal.OrNullAsync(() => pool.AskAsync(new SpaceRequest { FormerName = name }), full => full.Code == RefusalCode.NoSpace);
    }
}
