using System.Collections.Concurrent;

namespace OvirtSpm.Storage.Local.Templates;

/// <summary>Registers this host's templates, and fetches them on demand.</summary>
sealed class TemplateRegistry(ILocalStore store, ITemplateSources sources, LocalSpace space, TimeProvider clock)
{
    readonly ConcurrentDictionary<Guid, SharedFetch> fetches = [];

    public async Task<StoredVolume> AddAsync(AddTemplateRequest asked, Action<VolumeNotes> check)
    {
        if (!Guid.TryParse(asked.Template, out var uuid) || uuid == Guid.Empty)
        {
            throw Refusal.Invalid("'template' must be a uuid chosen by the caller, so that a repeated request creates only one template.");
        }
        var from = sources.Check(new TemplateOrigin(asked.Uri, asked.Format, asked.AllowDevices));
        var notes = new VolumeNotes(uuid, from.Format == "tree" ? VolumeContent.Tree : VolumeContent.Disk, 0)
        {
            Alias = asked.Alias, Created = clock.GetUtcNow(), IsTemplate = true, From = from,
        };
        check(notes);
        if (await store.FindAsync(uuid) is { } there)
        {
            return there.Notes.From == from ? there
                : throw Refusal.Conflict($"volume {uuid} already exists and is not this template. Choose another uuid.");
        }
        if (asked.Alias is { } name && (await store.ListAsync()).Any(other => other.Notes.Alias == name && !other.Notes.IsTemplate))
        {
            throw Refusal.Conflict($"a disk named '{name}' already exists. Choose another name.").Because(UniqueNames.InUse);
        }
        await store.RegisterAsync(notes);
        return await RequireAsync(uuid);
    }

    /// <summary>Fetches a template once for all concurrent callers. The fetch is canceled only when all of them have canceled.</summary>
    public async Task<StoredVolume> FetchAsync(StoredVolume template, IProgress<double> progress, CancellationToken stop)
    {
        if (template.IsThere)
        {
            return template;
        }
        while (true)
        {
            var mine = new SharedFetch((shared, ended) => CopyAsync(template, shared, ended));
            var fetch = fetches.GetOrAdd(template.Uuid, mine);
            try
            {
                if (await fetch.JoinAsync(progress, stop) is { } fetched)
                {
                    return fetched;
                }
            }
            finally
            {
                if (fetch.HasEnded)
                {
                    fetches.TryRemove(KeyValuePair.Create(template.Uuid, fetch));
                }
            }
            // The fetch was abandoned just before this caller could join it.
            template = await RequireAsync(template.Uuid);
            if (template.IsThere)
            {
                return template;
            }
        }
    }

    async Task<StoredVolume> CopyAsync(StoredVolume template, IProgress<double> progress, CancellationToken stop)
    {
        // Another fetch may have completed since the caller checked.
        if (await RequireAsync(template.Uuid) is { IsThere: true } there)
        {
            return there;
        }
        await using var source = await sources.OpenAsync(template.Notes.From!, stop);
        using var promised = await space.PromiseAsync(0, 0, $"template {LocalDescription.Called(template.Notes)} was not fetched");
        await using var draft = await store.CreateAsync(template.Notes with { SizeBytes = source.SizeBytes }, new Progress<double>(), stop);
        await space.FillAboveReserveAsync(token => source.FillAsync(draft.Path, progress, token), clock, stop);
        stop.ThrowIfCancellationRequested();
        return await draft.PublishAsync();
    }

    async Task<StoredVolume> RequireAsync(Guid uuid) =>
        await store.FindAsync(uuid) ?? throw Refusal.NotFound($"template {uuid} was forgotten meanwhile.");
}
