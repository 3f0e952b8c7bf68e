using System.Collections.Immutable;
using OvirtSpm.LvmMetadata.Model;

namespace OvirtSpm.LvmMetadata.Edit;

/// <summary>The draft's edits of physical volumes.</summary>
public sealed partial class VolumeGroupDraft
{
    private readonly Func<PhysicalVolume, bool>? isSeen;
    private ImmutableArray<PhysicalVolume> pvs;

    /// <summary>The physical volumes to remove. They keep their indexes until the draft is built.</summary>
    private ImmutableArray<LvmUuid> leaving = [];

    /// <summary>The physical volumes with the draft's changes, still including any that are being removed.</summary>
    public ImmutableArray<PhysicalVolume> PhysicalVolumes => pvs;

    /// <summary>Appends a device whose label is already written. Returns AlreadyThere if the group contains it.</summary>
    /// <param name="layout">The device's size and extents.</param>
    public EditOutcome AddPhysicalVolume(LvmUuid id, string deviceHint, PvExtents layout)
    {
        if (From.WriteRefusal is { } refusal)
        {
            return new EditOutcome.Refused(refusal);
        }
        if (pvs.Any(pv => pv.Uuid == id))
        {
            return new EditOutcome.AlreadyThere(layout.Count);
        }
        if (id.IsEmpty || layout.Count is < 1 or > uint.MaxValue || layout.StartBytes % 512 != 0 || layout.DeviceBytes % 512 != 0
            || layout.StartBytes + (layout.Count * From.ExtentSizeBytes) > layout.DeviceBytes)
        {
            return new EditOutcome.Refused($"a physical volume with {layout} and uuid '{id}' is not valid");
        }
        var number = pvs.Length;
        while (pvs.Any(pv => pv.SectionName == $"pv{number}"))
        {
            number++;
        }
        pvs = pvs.Add(new PhysicalVolume(
            pvs.Length, $"pv{number}", id, deviceHint.All(c => c is >= ' ' and <= '~') ? deviceHint : "unknown", layout.DeviceBytes, layout.StartBytes, layout.Count, ["ALLOCATABLE"], [], []));
        free = free.WithPhysicalVolume(layout.Count).Offering(Offered(null));
        return new EditOutcome.Done(layout.Count);
    }

    /// <summary>
    /// Records a device's larger size, after its label has been updated. Returns AlreadyThere if the extent count is unchanged.
    /// </summary>
    /// <param name="layout">The new layout, with at least the current number of extents.</param>
    public EditOutcome GrowPhysicalVolume(LvmUuid id, PvExtents layout)
    {
        if (Changeable(id, out var pv) is { } refused)
        {
            return refused;
        }
        if (pv.ExtentCount == layout.Count)
        {
            return new EditOutcome.AlreadyThere(layout.Count);
        }
        if (pv.DeviceSizeBytes is null || layout.Count < pv.ExtentCount || layout.Count > uint.MaxValue || layout.StartBytes != pv.ExtentStartBytes || layout.DeviceBytes % 512 != 0
            || layout.StartBytes + (layout.Count * From.ExtentSizeBytes) > layout.DeviceBytes)
        {
            return new EditOutcome.Refused($"physical volume {pv.SectionName} with {pv.ExtentCount} extents cannot become {layout}");
        }
        pvs = pvs.SetItem(pv.Index, pv with { DeviceSizeBytes = layout.DeviceBytes, ExtentCount = layout.Count });
        free = free.Release(new ExtentRun(pv.Index, pv.ExtentCount, layout.Count - pv.ExtentCount));
        return new EditOutcome.Done(layout.Count);
    }

    /// <summary>Whether the draft removes a device, or changes whether one is allocatable.</summary>
    public bool RetiresDevices => !leaving.IsEmpty || From.PhysicalVolumes.Any(pv => pv.IsAllocatable != pvs[pv.Index].IsAllocatable);

    /// <summary>As <c>pvchange --allocatable</c>.</summary>
    public EditOutcome SetAllocatable(LvmUuid id, bool isAllocatable)
    {
        if (Changeable(id, out var pv) is { } refused)
        {
            return refused;
        }
        if (pv.IsAllocatable == isAllocatable)
        {
            return new EditOutcome.AlreadyThere(pv.ExtentCount);
        }
        pvs = pvs.SetItem(pv.Index, pv with { Status = isAllocatable ? pv.Status.Add("ALLOCATABLE") : pv.Status.Remove("ALLOCATABLE") });
        free = free.Offering(Offered(null));
        return new EditOutcome.Done(pv.ExtentCount);
    }

    /// <summary>As <c>vgreduce</c>, for a device that is empty and not allocatable.</summary>
    public EditOutcome RemovePhysicalVolume(LvmUuid id)
    {
        if ((Changeable(id, out var pv) ?? Uncountable()) is { } refused)
        {
            return refused;
        }
        if (pv.IsAllocatable || pvs.Length - leaving.Length == 1 || !free.Runs.Contains(new ExtentRun(pv.Index, 0, pv.ExtentCount)))
        {
            return new EditOutcome.Refused($"physical volume {pv.SectionName} is still in use");
        }
        leaving = leaving.Add(id);
        return new EditOutcome.Done(0);
    }

    /// <summary>Replaces the end of one segment with the extents of another volume, and removes that other volume.</summary>
    /// <param name="from">These extents become free.</param>
    /// <param name="copy">A volume of one segment of the same length.</param>
    public EditOutcome Relocate(string name, ExtentRun from, string copy)
    {
        if (Changeable(name, out var volume) is { } refused)
        {
            return refused;
        }
        var runs = volume.Runs.ToList();
        var at = runs.FindIndex(run => run.PvIndex == from.PvIndex && run.End == from.End && run.Start <= from.Start);
        if (at < 0 || Find(copy)?.Runs.ToList() is not [var to] || to.Length != from.Length || Remove(copy) is not EditOutcome.Done)
        {
            return new EditOutcome.Refused("the volume or its copy has changed in the meantime; try again");
        }
        runs[at] = runs[at] with { Length = from.Start - runs[at].Start };
        runs.Insert(at + 1, to);
        free = free.Take(to).Release(from);
        Put(volume, LogicalVolumeEdit.Relocated(volume, runs.Where(run => run.Length > 0), pvs));
        return new EditOutcome.Done(volume.ExtentCount);
    }

    private EditOutcome? Changeable(LvmUuid id, out PhysicalVolume pv)
    {
        pv = pvs.FirstOrDefault(one => one.Uuid == id && !leaving.Contains(id))!;
        return From.WriteRefusal is { } refusal ? new EditOutcome.Refused(refusal) : pv is null ? new EditOutcome.NotFound($"{id}") : null;
    }

    /// <summary>Reparses the group, because segments refer to devices by index, and removing a device shifts the indexes.</summary>
    private static VolumeGroup Reparsed(VolumeGroup built)
    {
        var text = new byte[built.TextLength];
        built.WriteText(text);
        return VolumeGroup.TryParse(text, out var group) is { } problem ? throw new InvalidOperationException(problem) : group!;
    }

    private ImmutableArray<bool> Offered(Func<PhysicalVolume, bool>? also)
    {
        var offered = ImmutableArray.CreateBuilder<bool>(pvs.Length);
        foreach (var pv in pvs)
        {
            offered.Add(pv.IsAllocatable && (isSeen?.Invoke(pv) ?? true) && (also?.Invoke(pv) ?? true));
        }
        return offered.MoveToImmutable();
    }
}
