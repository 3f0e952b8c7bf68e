using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Block.Activation.Mapped;

/// <summary>The action that makes a device-mapper map match the metadata. Computing it has no side effects.</summary>
internal abstract record MapPlan
{
    /// <summary>The map is already correct. A previous node process or lvchange may have created it.</summary>
    public sealed record Keep : MapPlan;

    /// <summary>The map does not exist, and must be created.</summary>
    public sealed record Create : MapPlan;

    /// <summary>The table must be loaded and resumed: the map is stale, too short, or was left incomplete by a crash.</summary>
    public sealed record Reload : MapPlan;

    /// <summary>The map has another name, or is open with conflicting extents or access mode.</summary>
    public sealed record Refuse(string Why) : MapPlan;

    public static MapPlan For(MapState? present, string name, IReadOnlyList<MapTarget> wanted, bool readOnly)
    {
        if (present is null)
        {
            return new Create();
        }
        if (present.Name != name)
        {
            return new Refuse($"it is already mapped under another name, '{present.Name}'");
        }
        if (!present.HasLive)
        {
            // A crash occurred between the creation and the first resume, so no I/O can have passed through the map.
            return new Reload();
        }
        var isOpen = present.OpenCount > 0;
        // R51: a read-only map may have missed the reduction of its volume.
        var isReduced = present.ReadOnly && MapTable.IsPrefix(wanted, present.Live);
        if (isOpen && !isReduced && !MapTable.IsPrefix(present.Live, wanted))
        {
            // R12: replacing the table of an open map would redirect its user's I/O to other extents.
            return new Refuse("it is open, and mapped to a former device of its LUN or to extents that differ from the metadata: "
                + "stop all guests and programs that use it on this host");
        }
        if (isOpen && present.ReadOnly != readOnly)
        {
            return new Refuse($"it is open {(present.ReadOnly ? "read-only" : "for writing")}: stop the program that uses it first");
        }
        var isSettled = !present.IsSuspended && !present.HasInactive;
        return isSettled && present.ReadOnly == readOnly && MapTable.IsSame(present.Live, wanted) ? new Keep() : new Reload();
    }
}
