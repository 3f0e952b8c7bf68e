using OvirtSpm.DataPath.Disks;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Guests.References;

namespace OvirtSpm.Guests.Tests;

/// <summary>Everything that the product concludes from one disk element.</summary>
static class ReferenceAnswers
{
    /// <param name="disk">The id that a save may have recorded.</param>
    /// <param name="savedAt">The time of a save by version 1.1.0.</param>
    /// <param name="name">Names a volume in the answer.</param>
    public static string Of(DomainXml domain, Guid disk, long savedAt, DiskMap map, Func<VolumeInfo?, string> name)
    {
        var element = domain.Disks[0];
        var reference = ReferenceForms.ReferenceOf(domain);
        List<string> answers = [name(reference is null ? null : DiskResolver.Resolve(reference, map).Volume)];
        if (reference is PathReference path)
        {
            Resolution[] saved =
            [
                DiskResolver.ResolveSaved(path, disk, null, map),
                DiskResolver.ResolveSaved(path, null, null, map),
                DiskResolver.ResolveSaved(path, null, savedAt, map),
            ];
            answers.Add("saved " + string.Join(',', saved.Select(one => name(one.Volume) + (one.IsPresumed ? "?" : ""))));
        }
        if (PathReference.BehindAnySockets(element) is { } sockets && DiskResolver.Resolve(sockets, map).Volume is { } behind)
        {
            answers.Add($"behind {name(behind)}");
        }
        answers.AddRange(map.Volumes.Where(one => MovedDisk.IsNamedBy(element, one, map)).Select(one => $"names {name(one)}"));
        answers.AddRange(map.Volumes.Where(one => MovedDisk.IsFollowedBy(element, one, map)).Select(one => $"follows {name(one)}"));
        return string.Join(' ', answers);
    }
}
