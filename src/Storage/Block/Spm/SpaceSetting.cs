using OvirtSpm.VolumeOps;

namespace OvirtSpm.Storage.Block.Spm;

/// <summary>Changes the pool's settings, each in one commit.</summary>
static class SpaceSetting
{
    public static async Task<SpaceReply> SetAsync(SpmTerm term, SpaceRequest request)
    {
        SpaceDescription.Check(request, isOnLun: true);
        var result = await term.Worker.SubmitAsync("set the rules for space", draft =>
        {
            var now = SpaceTags.Parse(draft.Tags);
            var next = SpaceDescription.Changed(now, request);
            return draft.ReplaceVgTags([.. draft.Tags.Where(SpaceTags.IsSpace)], next.ToTags());
        });
        return result is PoolResult.Done
            ? SpaceDescription.Describe(SpaceRules.Of(term.Volumes.View()))
            : throw PoolRefusals.Of(result, "the space rules were not changed", term.Volumes.Group);
    }

    public static async Task SetTimeoutsAsync(SpmTerm term, Func<PoolTags, PoolTags> change)
    {
        var result = await term.Worker.SubmitAsync("set the timeouts", draft => PoolTags.TryParse(draft.Tags, out var now, out var wrong)
            ? draft.ReplaceVgTags([.. draft.Tags.Intersect(now.ToTagsWithoutEpoch())], change(now).ToTagsWithoutEpoch())
            : new EditOutcome.Refused($"the volume group tag {wrong} is not valid"));
        if (result is not PoolResult.Done)
        {
            throw PoolRefusals.Of(result, "the timeouts were not changed", term.Volumes.Group);
        }
    }
}
