namespace OvirtSpm.VolumeOps.Hooks;

/// <summary>
/// Runs the hooks before and after each change to a pool. It holds no lease or lock while they run, so a hook may call the pool.
/// </summary>
/// <param name="pathOf">Returns a volume's path on this host, or null if it has none.</param>
sealed class PoolHooks(IHooks? hooks, Func<VolumeReply, Task<string?>>? pathOf = null)
{
    readonly HookRuns runs = new();

    /// <summary>An instance that runs no hooks.</summary>
    public static readonly PoolHooks None = new(null);

    /// <inheritdoc cref="IHooks.Exist"/>
    public bool Exist => hooks is { Exist: true };

    /// <param name="reader">Serves the read-only lookups that describe the change to the hooks.</param>
    /// <param name="act">Performs the request.</param>
    /// <param name="recall">R24: looks up the recorded state of a request, which a former SPM may have handled.</param>
    public Task<TReply> AskAsync<TReply>(IPoolRequest<TReply> request, IStoragePool reader, Func<Task<TReply>> act, CancellationToken stop,
        Func<RequestId, TaskReply?>? recall = null) =>
        HookVerb.Of(request) is not { } verb ? act()
        : RunAsync(
            verb, (request as ITaskRequest)?.Request, reader, domain => DescribeAsync(verb, domain, request, reader), act, stop, recall);

    /// <summary>Runs the hooks around an import or an upload.</summary>
    /// <inheritdoc cref="AskAsync"/>
    public Task<VolumeReply> CreateAsync(string verb, CreateVolumeRequest request, IStoragePool reader, Func<Task<VolumeReply>> act,
        CancellationToken stop, Func<RequestId, TaskReply?>? recall = null) =>
        RunAsync(verb, request.Request, reader, domain => NewAsync(verb, domain, request.Volume, request.Alias, reader), act, stop, recall);

    /// <summary>Runs the hooks around a move to or from another domain.</summary>
    /// <inheritdoc cref="AskAsync"/>
    public Task<VolumeReply> MoveAsync(string verb, string reference, string? id, IStoragePool reader, Func<Task<VolumeReply>> act,
        CancellationToken stop, Func<RequestId, TaskReply?>? recall = null) =>
        RunAsync(verb, id, reader, async domain =>
            verb == HookVerb.Departure && await FindAsync(reference, reader) is { } there ? await DescribeAsync(verb, domain, there)
            : Guid.TryParse(reference, out var uuid) ? new HookedChange(verb, domain, $"{uuid}", null, null) : new HookedChange(verb, domain, null, reference, null), act, stop, recall);

    /// <param name="isActive">Whether a volume is active on this host. No hooks run if it is already in the requested state.</param>
    public Task<ActivateVolumeReply> ActivateAsync(string reference, IStoragePool reader, Func<VolumeReply, bool> isActive,
        Func<Task<ActivateVolumeReply>> act, CancellationToken stop) =>
        RunAsync(HookVerb.Activate, null, reader, async domain => await FindAsync(reference, reader) is { } there && !isActive(there)
            ? await DescribeAsync(HookVerb.Activate, domain, there) : null, act, stop);

    /// <inheritdoc cref="ActivateAsync"/>
    public Task<VolumeReply> DeactivateAsync(
        string reference, IStoragePool reader, Func<VolumeReply, bool> isActive, Func<Task<VolumeReply>> act, CancellationToken stop) =>
        RunAsync(HookVerb.Deactivate, null, reader, async domain => await FindAsync(reference, reader) is { } there && isActive(there)
            ? await DescribeAsync(HookVerb.Deactivate, domain, there) : null, act, stop);

    /// <param name="describe">Describes the change; null if nothing will change, in which case no hooks run.</param>
    async Task<T> RunAsync<T>(
        string verb, string? id, IStoragePool reader, Func<string, Task<HookedChange?>> describe, Func<Task<T>> act, CancellationToken stop,
        Func<RequestId, TaskReply?>? recall = null)
    {
        if (hooks is null || !hooks.Exist)
        {
            return await act();
        }
        var mine = runs.Of(id);
        var change = await mine.BeforeAsync(async () =>
        {
            var known = id is not null && RequestId.TryParse(id, out var request) ? recall?.Invoke(request) : null;
            // Skip the hooks if the request has already finished, possibly under a former SPM, or will change nothing.
            if (known is { HasEnded: true }
                || await describe((await reader.AskAsync(new GetDomainRequest(), stop: stop)).Domain) is not { } wanted)
            {
                return null;
            }
            if (known is null)
            {
                await hooks.BeforeAsync(wanted, stop);
            }
            return wanted;
        });
        var reply = await act();
        if (change is not null)
        {
            await mine.AfterAsync(async () => await hooks.AfterAsync(await UpdateAsync(change, reply)));
        }
        return reply;
    }

    async Task<HookedChange?> DescribeAsync(string verb, string domain, IPoolRequest request, IStoragePool reader) => request switch
    {
        CreateVolumeRequest asked => await NewAsync(verb, domain, asked.Volume, asked.Alias, reader),
        // Adding a template again is a change only if its alias or URI differs.
        AddTemplateRequest asked =>
            await FindAsync(asked.Template, reader) is { } there && there.Alias == asked.Alias && there.From?.Uri == asked.Uri
            ? null : new HookedChange(verb, domain, asked.Template, asked.Alias, null),
        _ when HookVerb.VolumeOf(request) is { } reference =>
            await FindAsync(reference, reader) is { } there ? await DescribeAsync(verb, domain, there) : null,
        _ => new HookedChange(verb, domain, Volume: null, Alias: null, Path: null),
    };

    /// <summary>
    /// Describes a creation. The caller chooses the UUID, so an existing volume means a repeated request, which yields null.
    /// </summary>
    static async Task<HookedChange?> NewAsync(string verb, string domain, string volume, string? alias, IStoragePool reader) =>
        await FindAsync(volume, reader) is null ? new HookedChange(verb, domain, volume, alias, null) : null;

    /// <returns>Null if no volume matches, or several do. The request itself reports that error.</returns>
    static Task<VolumeReply?> FindAsync(string reference, IStoragePool reader) => Refusal.OrNullAsync(
        () => reader.AskAsync(new GetVolumeRequest(reference)), unknown => unknown.Code is RefusalCode.NotFound or RefusalCode.Invalid);

    async Task<HookedChange> DescribeAsync(string verb, string domain, VolumeReply volume) =>
        new(verb, domain, volume.Volume, volume.Alias, pathOf is null ? null : await pathOf(volume));

    /// <summary>Updates the description from the reply, unless the reply is about another volume, as after a merge.</summary>
    async Task<HookedChange> UpdateAsync<T>(HookedChange change, T reply) => reply switch
    {
        ActivateVolumeReply active => change with { Path = active.Socket },
        VolumeReply volume when change.Verb is not HookVerb.Departure && (change.Volume is null || volume.Volume == change.Volume) => await DescribeAsync(change.Verb, change.Domain, volume),
        _ => change,
    };
}
