namespace OvirtSpm.Workflows.Imports;

/// <summary>Creates a template from an image that the command fetches, so that no node contacts an address on a user's behalf.</summary>
sealed class TemplateImport(WorkflowContext context, DomainPlace? place, string? url)
{
    public async Task<VolumeReply> RunAsync(StagedImage image, AddTemplateRequest asked, long sizeBytes, CancellationToken stop)
    {
        bool isUnique;
        await using (var reader = place?.OpenReader() ?? context.Connect(url!))
        {
            // On local storage, the templates of one name are versions of an image, and the name refers to the newest.
            isUnique = asked.Alias is not null && !LocalDomain.Is((await reader.AskAsync(new GetDomainRequest(), null, stop)).Kind);
            var volumes = await reader.AskAsync(new ListVolumesRequest(), null, stop);
            if (Guid.TryParse(asked.Template, out var uuid) && volumes.FirstOrDefault(one => one.Volume == $"{uuid}") is { } there)
            {
                if (there.Role == "template")
                {
                    return there;
                }
                if (asked.Alias is null || there.Alias != asked.Alias && there.State != "initializing")
                {
                    throw Refusal.Conflict($"volume {uuid} already exists and is not a template. "
                        + "Choose another UUID, or convert it with 'spm volume template'.");
                }
                if (there.State == "ready")
                {
                    // This command was interrupted between the import and the conversion.
                    return await AskAsync(new VolumeChange.MakeTemplate { Volume = there.Volume });
                }
                await RefuseOpenUploadAsync(reader, there.Volume);
            }
        }
        if (asked.Format == "tree")
        {
            var added = await AskAsync(asked with { Uri = new Uri(await image.FetchAsync(stop)).AbsoluteUri });
            return await CompleteAsync(added, new FetchTemplateRequest(added.Volume), new ForgetTemplateRequest(added.Volume));
        }
        var request = new CreateVolumeRequest(
            asked.Template, null, sizeBytes, "cow", asked.Alias, Request: new RequestIds(0, Guid.NewGuid()).Next(), Unique: isUnique);
        var import = new ImageImport(context, place, url, wait: false);
        var imported = await import.RunAsync(image, request, stop);
        return await CompleteAsync(
            imported, new VolumeChange.MakeTemplate { Volume = imported.Volume }, new DeleteVolumeRequest(imported.Volume));
    }

    /// <summary>The SPM keeps the upload of a killed command until it times out, and cannot tell it from one that is running.</summary>
    static async Task RefuseOpenUploadAsync(IStoragePool pool, string volume)
    {
        var tasks = pool is NodeClient node ? await node.TasksAsync() : [];
        if (tasks.FirstOrDefault(task => !task.HasEnded && task.Volume == volume) is { } open)
        {
            throw Refusal.Conflict($"template {volume} is being imported. If that command has ended, run "
                + $"'spm task cancel {Shell.Word(open.Task)}', and repeat this one.");
        }
    }

    async Task<VolumeReply> CompleteAsync(VolumeReply created, IPoolRequest<VolumeReply> finish, IPoolRequest<DeleteVolumeReply> undo)
    {
        try
        {
            return await AskAsync(finish);
        }
        catch (Refusal failed)
        {
            var isUndone = (await Task.WhenAny(AskAsync(undo))).IsCompletedSuccessfully;
            throw isUndone ? failed : new Refusal(failed.Code, $"{failed.Message} Volume {created.Volume} is left over; delete it.");
        }
    }

    async Task<T> AskAsync<T>(IPoolRequest<T> request)
    {
        await using var pool = place?.OpenOffline(wait: false) ?? context.Connect(url!);
        return await pool.AskAsync(request, new Progress<double>());
    }
}
