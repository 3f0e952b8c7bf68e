using OvirtSpm.Formats.Volume;
using static OvirtSpm.Guests.Tests.TestVolumes;

namespace OvirtSpm.Guests.Tests;

/// <summary>R52: every form of reference keeps the meaning that version 1.2.0 gave it, whatever has happened to its disk since.</summary>
public sealed class ReleasedReferenceTests
{
    const string Recording = "tests/Shared/Fixtures/released/references.1.2.0.tsv";

    /// <summary>The disk 'db' with two snapshots, and the branch 'trial' on the first of them.</summary>
    static readonly VolumeInfo[] Written =
        [Volume(1, 0, "db@monday"), Volume(2, 1, "db@tuesday"), Volume(3, 2, "db"), Volume(4, 1, "trial", 4)];

    static readonly (string Name, VolumeInfo[] Volumes)[] LaterStates =
    [
        ("unchanged", Written),
        ("renamed", [Volume(1, 0, "a@old"), Volume(2, 1, "a@new"), Volume(3, 2, "a"), Volume(4, 1, "b", 4)]),
        ("snapshotted", [.. Written[..2], Volume(3, 2, "db@later"), Volume(5, 3, "db"),
            Volume(4, 1, "trial@later"), Volume(6, 4, "trial", 4)]),
        ("merged", [Written[0], Volume(2, 1, "db"), Written[3]]),
        ("reverted", [.. Written[..2], Volume(5, 2, "db"), Volume(6, 1, "trial", 4)]),
        ("branch deleted", [.. Written[..2], Volume(5, 2, "db")]),
        ("original deleted", [Written[0], Written[3]]),
        ("overlay", [.. Written, Volume(5, 3, "today")]),
    ];

    [Fact]
    public void Each_form_of_reference_leads_to_the_volumes_that_the_last_release_found()
    {
        var then = DiskMap.Of(Written);
        List<string> lines = [string.Join('\t', ["volume", "form", .. LaterStates.Select(state => state.Name)])];
        foreach (var volume in Written[1..])
        {
            foreach (var (form, domain) in ReferenceForms.Of(volume, then))
            {
                var disk = then.IdOf(volume)!.Value;
                var answers = LaterStates.Select(state =>
                    ReferenceAnswers.Of(domain, disk, savedAt: 50, DiskMap.Of(state.Volumes), NumberOf));
                lines.Add(string.Join('\t', [volume.Alias, form, .. answers]));
            }
        }

        Assert.Equal(File.ReadAllLines(Clone.At(Recording)), lines);
    }

    static string NumberOf(VolumeInfo? volume) => volume is null ? "-" : volume.Name[..8].TrimStart('0');
}
