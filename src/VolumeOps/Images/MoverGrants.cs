using OvirtSpm.Coordination.Grants;

namespace OvirtSpm.VolumeOps.Images;

/// <summary>Confines a mover's grant to one volume. Its snapshots move with it, and the templates below it may be copied.</summary>
static class MoverGrants
{
    /// <summary>Stands for a volume that has already left. The target still needs the grant to complete an interrupted move.</summary>
    static readonly Guid Departed = Guid.AllBitsSet;

    public static Task<GrantReply> AddAsync(GrantChanges grants, ImageWork work, AddGrantRequest asked)
    {
        if (asked.Volume is null)
        {
            return grants.AddAsync(asked);
        }
        if (GrantList.RoleOf(asked.Role) != Formats.SpmVolume.GrantRole.Mover)
        {
            throw Refusal.Invalid("only the role mover can be limited to a volume. Omit 'volume'.");
        }
        return grants.AddAsync(asked, UuidOf(work, asked.Volume));
    }

    public static async Task<DepartureRequest> AuthorizeAsync(GrantChanges grants, ImageWork work, string mover, DepartureRequest request)
    {
        var wanted = work.Find(request.Volume);
        var granted = await grants.BindAsync(mover, wanted.Uuid);
        var isItsTemplate = request.Stays && wanted.Slot?.Role == VolumeRole.Shared
            && work.Find(granted) is { } disk && work.Chain(disk).Any(layer => layer.Uuid == wanted.Uuid);
        if (granted != wanted.Uuid && !isItsTemplate)
        {
            throw new Refusal(RefusalCode.Denied,
                $"the token of '{mover}' is for another volume than {wanted.Name}. Repeat the move, which creates a new token.");
        }
        return request with { Volume = wanted.Name };
    }

    static Guid UuidOf(ImageWork work, string reference)
    {
        try
        {
            return work.Find(reference).Uuid;
        }
        catch (Refusal gone) when (gone.Code == RefusalCode.NotFound)
        {
            return Departed;
        }
    }
}
