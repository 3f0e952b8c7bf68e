using OvirtSpm.Workflows.Disks;
using OvirtSpm.Workflows.Seeds;

namespace OvirtSpm.Workflows.WholeGuests;

/// <summary>Makes the clones of one request, one after another. All names are checked before the first copy.</summary>
sealed class GuestClones(WorkflowContext context, WholeGuest original, CloneGuestRequest request)
{
    const int MostNames = 1000;

    readonly SeedSearch seeds = new(context);
    CloneSource? source;
    CloudSeed? seed;

    public static void Check(CloneGuestRequest request)
    {
        var names = request.AllNames();
        if (names.Count is 0 or > MostNames)
        {
            throw Refusal.Invalid($"specify the clone's name as 'name', or at most {MostNames} as 'names'.");
        }
        names.ForEach(PortabilityCheck.RequireName);
        if (names.CountBy(name => name).FirstOrDefault(same => same.Value > 1).Key is { } twice)
        {
            throw Refusal.Invalid($"the name '{twice}' is given twice.");
        }
    }

    public async Task<List<CloneReply>> RunAsync()
    {
        var pool = await PoolDisks.ReadAsync(context);
        List<(GuestClone Clone, DefinitionReply? Found)> planned = [];
        foreach (var name in request.AllNames())
        {
            var clone = new GuestClone(context, original, name, isOfSnapshot: request.Snapshot is not null);
            planned.Add((clone, await FindAsync(clone, pool)));
        }
        var missing = planned.Where(one => one.Found is null).Select(one => one.Clone).ToList();
        if (missing is not [])
        {
            await PrepareAsync(missing, pool);
        }
        List<CloneReply> done = [];
        try
        {
            foreach (var (clone, found) in planned)
            {
                var copy = found ?? await clone.CreateAsync(source!, pool, ((double)done.Count / planned.Count, 1.0 / planned.Count));
                pool = found is null ? await PoolDisks.ReadAsync(context) : pool;
                done.Add(await CompleteAsync(clone, copy, found is null ? seed : await SeedOfAsync(found, pool), pool));
                context.Progress.Change(details => details with { Clones = [.. done] });
            }
        }
        catch (Exception) when (done is not [])
        {
            context.Note($"these clones exist: {Health.Words.Names(done.ConvertAll(one => one.Guest.Name))}. To make the others, repeat "
                + "the command with --if-absent");
            throw;
        }
        return done;
    }

    async Task PrepareAsync(List<GuestClone> missing, PoolDisks pool)
    {
        source = await CloneSource.ReadAsync(context, original, request.Snapshot?.Trim(), pool);
        // A guest that is not registered has its name only in the libvirt of its host.
        await new GuestHosts(context, original).CheckAsync(new RecordStep.CheckNames(missing.ConvertAll(clone => clone.Name)), "cloned");
        seed = await seeds.FindAsync(source.Archive.Definition, source.Drives, pool);
        foreach (var clone in missing)
        {
            await clone.PrepareAsync(source, seed);
        }
        CloneIdentity.Report(context, source.Archive.Definition, seed);
    }

    async Task<CloneReply> CompleteAsync(GuestClone clone, DefinitionReply copy, CloudSeed? own, PoolDisks pool)
    {
        var (isNew, hasFixedAddress) = (clone.IsUnfinished(copy, pool), own is { HasFixedAddress: true });
        // A guest that has run before may have lost its mark on purpose.
        var isMarked = request.Restart && !hasFixedAddress && copy is { Restart: not true, Host: null };
        if (isMarked)
        {
            copy = await original.Own.Service.GuestControl!.SetAsync(clone.Name, new(Restart: true));
            original.Report(copy);
        }
        if (isNew)
        {
            await clone.FinishAsync(copy, pool);
        }
        return new(copy with { Warnings = null, Kept = null, Changed = null }, isNew || isMarked, hasFixedAddress) { IsNew = isNew };
    }

    /// <returns>The guest that has the clone's name; null if it has to be created.</returns>
    async Task<DefinitionReply?> FindAsync(GuestClone clone, PoolDisks pool)
    {
        var found = await original.Own.StepAsync(new DefinitionStep.Find(clone.Name));
        if (found is null or { State: DefinitionReply.Damaged })
        {
            return null;
        }
        if (found.Uuid == original.Reply.Uuid || request.IfAbsent != true && !clone.IsUnfinished(found, pool))
        {
            var skip = found.Uuid == original.Reply.Uuid ? "" : " --if-absent skips it.";
            throw Refusal.Conflict($"a guest named '{clone.Name}' already exists. Choose another name, or delete that guest.{skip}");
        }
        return found;
    }

    /// <summary>An earlier command may have ended before it could mark or start this clone, whose seed may be another one by now.</summary>
    async Task<CloudSeed?> SeedOfAsync(DefinitionReply copy, PoolDisks pool)
    {
        if (copy.Host is not null || copy.State != DefinitionReply.Stopped)
        {
            return null;
        }
        var definition = (await new WholeGuest(context, new(copy, [], [], IsDefinedHere: false)).ReadArchiveAsync()).Definition;
        var drives = PortableXml.WritableReferences(definition)
            .SelectMany(drive => pool.WithId($"{drive.Id}"), (drive, disk) => (drive.Target, disk, disk.Top));
        return await seeds.FindAsync(definition, [.. drives], pool);
    }
}
