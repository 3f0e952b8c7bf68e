using System.Text.Json;
using OvirtSpm.Coordination;
using OvirtSpm.Linux;
using OvirtSpm.LvmMetadata;
using OvirtSpm.LvmMetadata.Store;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>
/// Reads a local volume group directly from its devices. lvm2 is run only to find them, and to check that the group is usable.
/// </summary>
/// <remarks>Each call polls the metadata headers, which is cheap, so changes by other programs are seen immediately.</remarks>
sealed class GroupReader : IDisposable
{
    const string Package = "lvm2";

    readonly SemaphoreSlim gate = new(1);
    List<DirectBlockDevice> devices = [];
    IReadOnlyList<IPvArea> areas = [];
    VolumeGroupRead? last;

    GroupReader(string name) => Name = name;

    public string Name { get; }

    /// <exception cref="Refusal">The group does not exist, or is exported, partial or shared.</exception>
    public static async Task<GroupReader> OpenAsync(string name)
    {
        var reader = new GroupReader(name);
        await reader.FindDevicesAsync();
        return reader;
    }

    public async Task<VolumeGroup> ReadAsync()
    {
        using var turn = await gate.EnterAsync();
        if (last?.Group is { } known && !await MetadataReader.PollAsync(areas, last))
        {
            return known;
        }
        if (await TryReadAsync() is { } group)
        {
            return group;
        }
        // The group's devices may have changed, as with pvmove and vgreduce.
        await FindDevicesAsync();
        return await TryReadAsync()
            ?? throw Refusal.Damaged($"volume group {Name} cannot be read: {last?.Problem ?? "its devices belong to another group"}. "
                + $"Run 'vgck {Shell.Word(Name)}' for lvm2's diagnosis.");
    }

    public void Dispose()
    {
        devices.ForEach(device => device.Dispose());
        gate.Dispose();
    }

    async Task<VolumeGroup?> TryReadAsync()
    {
        last = await MetadataReader.ReadAsync(areas, othersElsewhere: true);
        return last.Group is { } group && group.Name == Name ? group : null;
    }

    async Task FindDevicesAsync()
    {
        if (GroupRules.NameProblem(Name) is { } problem)
        {
            throw Refusal.Invalid($"vg:{Name}: {problem}.");
        }
        var (code, output, complaint) = await HostTool.CaptureAsync(
            Package, "vgs", "--reportformat", "json", "-o", "vg_exported,vg_partial,vg_lock_type,pv_name", Name);
        if (code != 0)
        {
            throw Refusal.NotFound($"vg:{Name}: {complaint.Split('\n', StringSplitOptions.TrimEntries).FirstOrDefault(line => !line.StartsWith("WARNING", StringComparison.Ordinal))}. 'vgs' lists the groups of this host.");
        }
        using var report = JsonDocument.Parse(output);
        var rows = report.RootElement.GetProperty("report")[0].GetProperty("vg").EnumerateArray().ToList();
        string Of(string field) => rows.Select(row => row.GetProperty(field).GetString()).FirstOrDefault(text => !string.IsNullOrEmpty(text)) ?? "";
        if (Of("vg_exported").Length > 0)
        {
            throw Refusal.Conflict($"volume group {Name} is exported: import it on this host with 'vgimport {Shell.Word(Name)}'.");
        }
        if (Of("vg_partial").Length > 0)
        {
            throw Refusal.Conflict(
                $"volume group {Name} is partial: one of its devices is missing. Connect it, or run "
                    + $"'vgreduce --removemissing {Shell.Word(Name)}'.");
        }
        if (Of("vg_lock_type") is { Length: > 0 } and not "none" and var type)
        {
            throw Refusal.Conflict(
                $"volume group {Name} has lock type {type}: it is shared by several hosts. Specify a group that only this host uses.");
        }
        devices.ForEach(device => device.Dispose());
        devices = [.. rows.Select(row => row.GetProperty("pv_name").GetString()!).Distinct().Select(Open)];
        areas = [.. devices.Select(device => new PvArea(device.OpenLane("metadata", threads: 1)))];
        last = null;
    }

    static DirectBlockDevice Open(string path)
    {
        try
        {
            return DirectBlockDevice.Open(path, readOnly: true);
        }
        catch (DeviceRefusedException refused)
        {
            throw Refusal.Unavailable(refused.Message);
        }
    }
}
