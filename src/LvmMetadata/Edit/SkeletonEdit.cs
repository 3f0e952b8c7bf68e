using System.Collections.Immutable;
using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.LvmMetadata.Text;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>Edits the group-level keys and sections that a commit changes.</summary>
internal static class SkeletonEdit
{
    /// <param name="epoch">The epoch for the <c>spm_epoch</c> key; null removes that key.</param>
    public static VolumeGroupSkeleton Stamp(VolumeGroupSkeleton skeleton, uint seqno, ImmutableArray<string>? tags, ulong? epoch, byte[] trailer)
    {
        var items = skeleton.Items.ToBuilder();
        Set(items, "seqno", "id", new ConfigWriter().Raw("seqno = "u8).Number(seqno));
        if (tags is { IsEmpty: true })
        {
            var index = IndexOf(items, "tags");
            if (index >= 0)
            {
                items.RemoveAt(index);
            }
        }
        else if (tags is { } changed)
        {
            Set(items, "tags", IndexOf(items, "flags") >= 0 ? "flags" : "status", new ConfigWriter().Raw("tags = "u8).QuotedList(changed));
        }
        if (epoch is { } stamp)
        {
            // Put the key before the sections, because newer lvm2 scans only up to the end of physical_volumes.
            var after = IndexOf(items, "metadata_copies") >= 0 ? "metadata_copies" : "extent_size";
            Set(items, VolumeGroup.TripwireKey, after, new ConfigWriter().Raw("spm_epoch = "u8).Number((long)stamp));
        }
        else if (IndexOf(items, VolumeGroup.TripwireKey) is var tripwire and >= 0)
        {
            items.RemoveAt(tripwire);
        }
        return skeleton with { Items = items.ToImmutable(), Trailer = trailer };
    }

    /// <summary>Updates the status, flags and system ID. As in lvm2, the ID follows the tags, and is omitted if empty.</summary>
    public static VolumeGroupSkeleton Own(VolumeGroupSkeleton skeleton, GroupOwner was, GroupOwner owner)
    {
        if (owner == was)
        {
            return skeleton;
        }
        var items = skeleton.Items.ToBuilder();
        Set(items, "status", "seqno", new ConfigWriter().Raw("status = "u8).QuotedList(owner.Status));
        Set(items, "flags", "status", new ConfigWriter().Raw("flags = "u8).QuotedList(owner.Flags));
        if (owner.SystemId.Length > 0)
        {
            Set(items, "system_id", IndexOf(items, "tags") >= 0 ? "tags" : "flags", new ConfigWriter().Raw("system_id = "u8).Quoted(owner.SystemId));
        }
        else if (IndexOf(items, "system_id") is var index and >= 0)
        {
            items.RemoveAt(index);
        }
        return skeleton with { Items = items.ToImmutable() };
    }

    /// <summary>Appends physical volumes.</summary>
    public static VolumeGroupSkeleton Add(VolumeGroupSkeleton skeleton, ImmutableArray<PhysicalVolume> added)
    {
        if (added.IsEmpty)
        {
            return skeleton;
        }
        var items = skeleton.Items.ToBuilder();
        var index = IndexOf(items, "physical_volumes");
        var text = new ConfigWriter();
        foreach (var pv in added)
        {
            PhysicalVolumeText.Append(text.Raw(text.Written.IsEmpty ? ""u8 : "\n"u8), pv);
        }
        // Insert on new lines before the section's closing brace, because the preceding text may be a comment.
        var there = items[index].Bytes;
        items[index] = items[index] with { Bytes = (byte[])[.. there.Span[..^1], .. text.Written, .. "\n}"u8] };
        return skeleton with { Items = items.ToImmutable() };
    }

    /// <summary>Updates the physical volumes that have grown or changed their status, and removes those that leave the group.</summary>
    public static VolumeGroupSkeleton Change(
        VolumeGroupSkeleton skeleton, ImmutableArray<PhysicalVolume> before, ImmutableArray<PhysicalVolume> after,
        ImmutableArray<LvmUuid> leaving)
    {
        var changed = after.Take(before.Length).Where(pv => !ReferenceEquals(pv, before[pv.Index]) || leaving.Contains(pv.Uuid)).ToList();
        if (changed.Count == 0)
        {
            return skeleton;
        }
        var items = skeleton.Items.ToBuilder();
        var index = IndexOf(items, "physical_volumes");
        if (ConfigTree.TryParse(items[index].Bytes, out var parsed) is not null)
        {
            throw new InvalidOperationException("a text that was parsed does not parse any more");
        }
        using var tree = parsed!;
        var section = tree.Find(ConfigTree.Root, "physical_volumes"u8);
        var splices = new List<Splice>();
        foreach (var pv in changed)
        {
            var own = tree.Find(section, System.Text.Encoding.UTF8.GetBytes(pv.SectionName));
            if (leaving.Contains(pv.Uuid))
            {
                splices.Add(new Splice(tree[own].Lead, tree[own].End, []));
                continue;
            }
            if (pv.Status != before[pv.Index].Status && tree[tree.Find(own, "status"u8)] is var status)
            {
                splices.Add(new Splice(status.Body, status.End, new ConfigWriter().QuotedList(pv.Status).ToArray()));
            }
            if (pv.ExtentCount != before[pv.Index].ExtentCount)
            {
                splices.Add(Number(tree, tree.Find(own, "dev_size"u8), pv.DeviceSizeBytes!.Value / 512));
                splices.Add(Number(tree, tree.Find(own, "pe_count"u8), pv.ExtentCount));
            }
        }
        splices.Sort(static (a, b) => a.Start.CompareTo(b.Start));
        items[index] = items[index] with { Bytes = Splice.Apply(items[index].Bytes, splices) };
        return skeleton with { Items = items.ToImmutable() };
    }

    private static Splice Number(ConfigTree tree, int entry, long value) => new(tree[entry].Body, tree[entry].End, new ConfigWriter().Number(value).ToArray());

    private static void Set(ImmutableArray<SkeletonItem>.Builder items, string key, string after, ConfigWriter statement)
    {
        var index = IndexOf(items, key);
        if (index >= 0)
        {
            items[index] = items[index].WithStatement(statement.Written);
        }
        else
        {
            items.Insert(IndexOf(items, after) + 1, SkeletonItem.OnNewLine(key, statement.Written));
        }
    }

    private static int IndexOf(ImmutableArray<SkeletonItem>.Builder items, string key)
    {
        for (var i = 0; i < items.Count; i++)
        {
            if (items[i].Key == key)
            {
                return i;
            }
        }
        return -1;
    }
}
