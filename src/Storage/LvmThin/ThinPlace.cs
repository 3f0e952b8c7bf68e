using OvirtSpm.Node.Kinds;
using OvirtSpm.Storage.Local.Hosting;
using OvirtSpm.Terminal;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>A domain of LVM thin volumes in a volume group of this host.</summary>
sealed class ThinPlace(string group) : LocalPlace
{
    public const string Prefix = "vg:";

    public override string Path => Prefix + group;

    public override async Task<ActivateVolumeReply> ActivateAsync(string volume, bool readOnly, CancellationToken stop)
    {
        var active = await base.ActivateAsync(volume, readOnly, stop);
        if (!active.ReadOnly)
        {
            await Console.Error.WriteLineAsync($"spm: the thin pool of {Path} grows only while a node is running. Without one, a "
                + "guest that fills it blocks for a minute, and then its writes fail. Start a node: "
                + $"'spm node --domain {Shell.Word(Path)}'.");
        }
        return active;
    }

    /// <summary>Creates a thin pool alongside the group's other volumes.</summary>
    public override async Task AdoptAsync(Adoption adoption, CancellationToken stop)
    {
        var (yes, limit) = (adoption.Yes, adoption.PoolSize is { } size ? Sizes.Parse(size) : (long?)null);
        var plan = yes ? await ThinDomain.AdoptAsync(group, limit, stop) : await ThinDomain.PlanAsync(group, limit);
        var reply = new AdoptionReply($"{plan.Domain}", Adopted: yes || plan.IsDone, Written: yes && !plan.IsDone);
        Output.Print(adoption.Json, reply, Sentence(plan, yes));
    }

    public override async Task<string> ReleaseAsync(Release release, CancellationToken stop)
    {
        await ThinDomain.ReleaseAsync(group, release.Yes, TemplateServing.Servers, stop);
        return $"{Path} is no longer a domain. 'spm domain adopt --domain {Shell.Word(Path)} --yes' finds its volumes again.";
    }

    public override async Task<IEnumerable<string>> RemoveAsync(bool yes, bool wait, CancellationToken stop) =>
        await ThinDomain.RemoveAsync(group, yes, TemplateServing.Servers, stop) is { } left ? [left] : [];

    protected override async Task<ILocalStore> ReadAsync() => await ThinStore.ReadAsync(group, TemplateServing.Servers);

    protected override async Task<ILocalStore> OwnAsync(string? node, CancellationToken stop) =>
        await ThinStore.OpenAsync(group, TemplateServing.Servers, node, stop);

    static string Sentence(ThinAdoption plan, bool yes)
    {
        var group = plan.Group.Name;
        if (plan.IsDone)
        {
            return $"vg:{group} already has domain {plan.Domain}; nothing to do.";
        }
        if (yes)
        {
            return $"vg:{group} now has domain {plan.Domain}. 'spm domain release' unregisters it; "
                + "'spm domain remove' removes it with its volumes.";
        }
        var volumes = plan.Group.LogicalVolumes.Count(volume => volume.IsVisible);
        return plan.Pool is { } pool
            ? $"'spm domain adopt --yes' would create the thin pool {group}/{pool.Name} with {SizeText.Format(pool.SizeBytes)}, growing on "
                + $"demand to {SizeText.Format(plan.LimitBytes!.Value)}, and {SizeText.Format(2 * pool.MetadataBytes)} for its metadata, "
                + $"and add the tag {ThinTags.Domain}{plan.Domain} to the group. "
                + $"The {volumes} existing volumes are left unchanged. Nothing was written."
            : $"'spm domain adopt --yes' would add the tag {ThinTags.Domain}{plan.Domain} to the group, which contains the volumes of a "
                + "released domain. Nothing was written.";
    }
}
