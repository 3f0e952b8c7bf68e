using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Linux.Thin;
using OvirtSpm.Volumes.Sizes;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm domain adopt</c> and <c>release</c> for a volume group of this host: a thin pool beside what its administrator has there.</summary>
static class ThinAdoptVerbs
{
    public static async Task<int> AdoptAsync(string name, string? poolSize, bool yes, bool json, CancellationToken stop)
    {
        long? limit = poolSize is null ? null : Sizes.Parse(poolSize);
        var plan = yes ? await ThinDomain.AdoptAsync(name, limit, stop) : await ThinDomain.PlanAsync(name, limit);
        VolumeVerbs.Say(json, new AdoptionReply($"{plan.Domain}", Adopted: yes || plan.IsDone, Written: yes && !plan.IsDone), Sentence(plan, yes));
        return 0;
    }

    public static async Task<int> ReleaseAsync(string name, bool yes, CancellationToken stop)
    {
        await ThinDomain.ReleaseAsync(name, yes, TemplateServing.Servers, stop);
        Console.Out.WriteLine($"vg:{name} is no longer a domain. 'spm domain adopt --domain vg:{name} --yes' finds its volumes again.");
        return 0;
    }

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
