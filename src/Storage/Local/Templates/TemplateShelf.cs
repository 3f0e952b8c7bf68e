using System.Collections.Concurrent;

namespace OvirtSpm.Storage.Local.Templates;

/// <summary>Templates of this host: known, fetched when somebody needs them, and forgotten.</summary>
sealed class TemplateShelf(ILocalStore store, ITemplateSources sources, LocalSpace space, TimeProvider clock)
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
        await store.RegisterAsync(notes);
        return await ThereAsync(uuid);
    }

    /// <summary>However many ask at once, it is copied once. Each may stop waiting; the copy ends with the last of them.</summary>
    public async Task<StoredVolume> FetchAsync(StoredVolume template, IProgress<double> progress, CancellationToken stop)
    {
        if (template.IsThere)
        {
            return template;
        }
        while (true)
        {
            var mine = new SharedFetch((told, ended) => CopyAsync(template, told, ended));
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
            // Its last caller had just gone when this one came.
            template = await ThereAsync(template.Uuid);
            if (template.IsThere)
            {
                return template;
            }
        }
    }

    async Task<StoredVolume> CopyAsync(StoredVolume template, IProgress<double> progress, CancellationToken stop)
    {
        // An earlier one may have ended since its caller looked.
        if (await ThereAsync(template.Uuid) is { IsThere: true } there)
        {
            return there;
        }
        await using var source = await sources.OpenAsync(template.Notes.From!, stop);
        await space.RefuseFullAsync(0, 0, $"template {LocalDescription.Called(template.Notes)} was not fetched");
        await using var draft = await store.MakeAsync(template.Notes with { SizeBytes = source.SizeBytes }, new Progress<double>(), stop);
        await source.FillAsync(draft.Path, progress, stop);
        stop.ThrowIfCancellationRequested();
        return await draft.PublishAsync();
    }

    async Task<StoredVolume> ThereAsync(Guid uuid) => await store.FindAsync(uuid) ?? throw Refusal.NotFound($"template {uuid} was forgotten meanwhile.");
}
