namespace OvirtSpm.Guests.Definitions;

/// <summary>Remembers what each guest's published XML was made from, so that a round renders only the guests that have changed.</summary>
/// <remarks>A guest with a disk in another domain is never settled, because only that domain's node knows of the disk's changes.</remarks>
sealed class SettledGuests(LiveHost host, GuestFolder folder)
{
    readonly Dictionary<Guid, Origin> origins = [];

    /// <summary>Whether the record, the disks and the published file are as they were when the guest was noted.</summary>
    public bool Contains(RegisteredGuest guest, DiskMap disks)
    {
        if (guest.Record is not { IsMoving: false } record || !origins.TryGetValue(guest.Volume.Uuid, out var origin))
        {
            return false;
        }
        return (origin.Name, origin.Xml, origin.Revision, origin.Written) == (guest.Name, record.Xml, record.Revision, WrittenAt(guest))
            && LayersOf(origin.References, disks)?.SequenceEqual(origin.Layers) == true;
    }

    /// <summary>Call this directly after the guest was rendered from these disks, and published.</summary>
    public void Note(RegisteredGuest guest, DiskMap disks)
    {
        List<ImageReference> references = [.. guest.Definition.Disks.Select(ImageReference.Of).OfType<ImageReference>()];
        if (LayersOf(references, disks) is { } layers)
        {
            origins[guest.Volume.Uuid] = new(guest.Name, guest.Valid.Xml, guest.Valid.Revision, WrittenAt(guest), references, layers);
        }
    }

    public void KeepOnly(IEnumerable<RegisteredGuest> guests)
    {
        foreach (var volume in origins.Keys.Except(guests.Select(guest => guest.Volume.Uuid)).ToList())
        {
            origins.Remove(volume);
        }
    }

    DateTime WrittenAt(RegisteredGuest guest) => File.GetLastWriteTimeUtc(Path.Combine(folder.Location, $"{guest.Name}.xml"));

    /// <returns>Null unless all the disks are in this domain, with whole chains.</returns>
    List<Layer>? LayersOf(List<ImageReference> references, DiskMap disks)
    {
        List<Layer> layers = [];
        foreach (var reference in references)
        {
            if (DiskResolver.Resolve(reference, disks).Volume is not { Tags.MovedFrom: null, Mark: null } top
                || ImageChain.Of(top, disks.FindVolume) is not ImageChain.Whole chain)
            {
                return null;
            }
            foreach (var volume in chain.Volumes)
            {
                // An extend changes nothing in the XML.
                var presented = volume.Uuid == top.Uuid ? host.Volumes.PresentNext(volume) : host.Volumes.Present(volume);
                layers.Add(new(volume with { AllocatedBytes = 0 }, disks.AddressOf(volume), disks.PartOf(volume), presented));
            }
        }
        return layers;
    }

    sealed record Layer(VolumeInfo Volume, Guid Address, DiskPart Part, DiskLayer Presented);

    sealed record Origin(string Name, string Xml, string Revision, DateTime Written, List<ImageReference> References, List<Layer> Layers);
}
