using System.Text.Json;
using OvirtSpm.Formats.Foreign;

namespace OvirtSpm.Formats.Ovirt;

/// <summary>One <c>UUID.ovf</c> of a store.</summary>
/// <param name="Vm">Null if the OVF cannot be read.</param>
/// <param name="Damage">Why it cannot be read.</param>
public sealed record StoredOvf(Guid Id, OvirtVm? Vm, string? Damage = null)
{
    /// <summary>The VM was not down when the engine wrote the store, or the store's list of such VMs is damaged.</summary>
    public bool MayBeUp { get; init; }
}

/// <summary>An OVF_STORE volume: a tar archive with the OVF of each VM and template that has a disk in the domain.</summary>
/// <remarks>
/// The volume's description is <c>{"Updated":true,"Size":20480,…}</c>. The engine clears <c>Updated</c> during an upload, and updates a
/// domain's two stores one after the other. It also adds each VM without an image disk to the stores of all domains of its data center.
/// </remarks>
public static class OvfStore
{
    private const int LongestBytes = 1 << 30;

    /// <returns>The archive's length; 0 if the store was never filled.</returns>
    /// <exception cref="InvalidDataException">The content is incomplete.</exception>
    public static int ContentBytes(string description)
    {
        try
        {
            using var document = JsonDocument.Parse(description);
            var fields = document.RootElement;
            return !fields.TryGetProperty("Updated", out var updated) ? 0
                : !updated.GetBoolean() ? throw new InvalidDataException("the engine did not finish updating it")
                : fields.GetProperty("Size").GetInt64() is > 0 and <= LongestBytes and var size ? (int)size
                : throw new InvalidDataException("its description has an impossible size");
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new InvalidDataException("its description does not state its size");
        }
    }

    /// <exception cref="InvalidDataException">The content is not a complete archive.</exception>
    public static List<StoredOvf> Read(byte[] archive)
    {
        try
        {
            using var stream = new MemoryStream(archive);
            var members = TarMembers.Of(stream).ToList();
            // Zeros in place of a header look like the end of the archive.
            if (members is [] || stream.Position > archive.Length || archive.AsSpan((int)stream.Position).ContainsAnyExcept((byte)0))
            {
                throw new InvalidDataException();
            }
            var up = VmsThatAreUp(members.Find(member => member.Name == "metadata.json")?.DataStream);
            var ovfs = members.Select(member => Parse(member.Name, member.DataStream ?? Stream.Null)).OfType<StoredOvf>();
            return [.. ovfs.Select(ovf => ovf with { MayBeUp = up is null || up.Contains(ovf.Id) })];
        }
        catch (Exception torn) when (torn is IOException or InvalidDataException or NotSupportedException)
        {
            throw new InvalidDataException("it is not a complete tar archive");
        }
    }

    /// <summary>The newest readable copy of each VM, by name. Templates are omitted.</summary>
    public static List<StoredOvf> Newest(IEnumerable<StoredOvf> copies) =>
    [
        .. copies.GroupBy(copy => copy.Id).Select(same => same.MaxBy(copy => (copy.Vm?.Version, copy.MayBeUp))!)
            .Where(copy => copy.Vm?.IsTemplate != true).OrderBy(copy => copy.Vm?.Name, StringComparer.Ordinal).ThenBy(copy => copy.Id),
    ];

    /// <param name="metadata"><c>{"VM Status":{"UUID":1,…}}</c>, where 0 means down. The stores of older engines lack it.</param>
    /// <returns>Null if the list is damaged.</returns>
    private static HashSet<Guid>? VmsThatAreUp(Stream? metadata)
    {
        if (metadata is null)
        {
            return [];
        }
        try
        {
            using var document = JsonDocument.Parse(metadata);
            if (!document.RootElement.TryGetProperty("VM Status", out var statuses))
            {
                return [];
            }
            return [.. statuses.EnumerateObject().Where(vm => vm.Value.GetInt32() != 0).Select(vm => Guid.Parse(vm.Name))];
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    private static StoredOvf? Parse(string name, Stream text)
    {
        if (Path.GetExtension(name) != ".ovf" || !Guid.TryParse(Path.GetFileNameWithoutExtension(name), out var id))
        {
            return null;
        }
        try
        {
            var vm = new OvirtVm(text);
            return new(vm.Id, vm);
        }
        catch (InvalidDataException broken)
        {
            return new(id, null, broken.Message);
        }
    }
}
