using OvirtSpm.LvmMetadata.OnDisk;
using OvirtSpm.Storage.Block.Domain.Encryption;
using OvirtSpm.Storage.Block.Spm.Recovery;

namespace OvirtSpm.Storage.Block.Repair;

/// <summary>The newest metadata of a domain that survives: in a copy, elsewhere in the rings, in an archive, or in the journal.</summary>
/// <param name="Origin">Where the metadata was found, for messages.</param>
/// <param name="Text">The text that was salvaged from the LUN; null if the metadata comes from an archive.</param>
sealed record MetadataSource(VolumeGroup Group, string Origin, SalvagedText? Text)
{
    /// <summary>An intact header points to this metadata.</summary>
    public bool IsCommitted => Text is { IsCommitted: true } && Text.Group == Group;

    /// <summary>A header or the journal shows that this is the last commit.</summary>
    public bool IsLastCommit { get; init; }

    /// <exception cref="Refusal">Nothing survives, or the LUN is not the first device of a domain.</exception>
    public static async Task<MetadataSource> FindAsync(ILun lun, IReadOnlyList<MetadataArchive> archives)
    {
        var read = await lun.ReadGroupAsync();
        if (read.Group is { } current)
        {
            var journal = await ReadJournalAsync(lun, current);
            // If the headers have changed meanwhile, the journal's later commits are those of a running SPM.
            if (!IsBehind(current, journal) || await MetadataReader.PollAsync([lun.Metadata], read))
            {
                var copy = read.Copies.First(copy => copy.State is CopyState.Current);
                var at = copy.Location!.Value;
                return Of(new SalvagedText(current, copy.AreaOffsetBytes + at.OffsetBytes, at.Crc, true)) with { IsLastCommit = true };
            }
        }
        else if (read.Copies.Any(copy => copy.State is CopyState.Ignored))
        {
            throw Refusal.Conflict($"{lun.Path} is a secondary device: the metadata is stored on the first device. Specify that device.");
        }
        var candidates = await OfThisLunAsync(lun, await SearchAsync(lun, archives));
        return Choose(candidates, await ReadJournalAsync(lun, candidates[0].Group)) ?? throw NothingSurvives(lun);
    }

    static MetadataSource Of(SalvagedText text) =>
        new(text.Group, $"the {(text.IsCommitted ? "intact copy" : "text")} at byte {text.OffsetBytes}", text);

    static async Task<JournalReading> ReadJournalAsync(ILun lun, VolumeGroup group) =>
        await (await RecordRepair.OpenAsync(new PatchedLun(lun), group)).Journal.ReadAsync(group);

    /// <summary>R6b, R22: the journal has later commits that were acknowledged, and no other program wrote this text.</summary>
    static bool IsBehind(VolumeGroup group, JournalReading journal) =>
        group.HasTripwire && journal.LostAbove(group.Version.Epoch, group.Seqno) is not [];

    static async Task<List<MetadataSource>> SearchAsync(ILun lun, IReadOnlyList<MetadataArchive> archives)
    {
        List<MetadataSource> found = [.. archives.Select(archive => new MetadataSource(archive.Group, archive.Name, null))];
        HashSet<DiskArea> searched = [];
        await SearchAsync(LabelRepair.UsualAreas(lun.SizeBytes / lun.SectorSize * lun.SectorSize));
        await SearchAsync((await NewPhysicalVolume.ReadLabelAsync(lun.Metadata))?.MetadataAreas ?? []);
        // On a LUN that was enlarged but not yet resized, only a text tells where the second area is.
        await SearchAsync([.. found.SelectMany(source => LabelRepair.AreasOf(source.Group, source.Group.PhysicalVolumes[0]))]);
        return found;

        async Task SearchAsync(IEnumerable<DiskArea> areas)
        {
            foreach (var area in areas.Where(area => LabelRepair.Fits(area, lun) && searched.Add(area)))
            {
                found.AddRange((await TextSalvage.SearchAsync(lun.Metadata, area)).Select(Of));
            }
        }
    }

    /// <summary>Drops the texts of other domains, and of those that the LUN held earlier.</summary>
    /// <returns>The newest first.</returns>
    static async Task<List<MetadataSource>> OfThisLunAsync(ILun lun, List<MetadataSource> found)
    {
        List<List<MetadataSource>> groups = [];
        foreach (var texts in found.Where(source => PoolTags.StateOf(source.Group.Tags) == DomainState.Ready)
            .OrderByDescending(source => source.Group.Version).GroupBy(source => source.Group.Uuid))
        {
            if (texts.Any(source => source.IsCommitted))
            {
                return [.. texts];
            }
            if (await RecordRepair.BelongsToAsync(lun, texts.First().Group))
            {
                groups.Add([.. texts]);
            }
        }
        // A plain domain that luksFormat has overwritten by mistake remains repairable.
        if (groups is [])
        {
            await LuksHeader.RefuseLockedAsync(lun);
        }
        // A domain that was created twice with the same UUID leaves two volume groups. An archive decides between them.
        return (groups.Count > 1 ? groups.FindAll(texts => texts.Exists(source => source.Text is null)) : groups) is [var only]
            ? only : throw NothingSurvives(lun);
    }

    static MetadataSource? Choose(List<MetadataSource> candidates, JournalReading journal)
    {
        if (candidates.Find(source => source.IsCommitted) is { } copy && !IsBehind(copy.Group, journal))
        {
            return copy with { IsLastCommit = true };
        }
        var commits = journal.Commits.ToList();
        if (candidates.Find(source => !commits.Exists(source.FailsChecksumOf)) is not { Group: var group } newest)
        {
            return null;
        }
        if (journal.LostAbove(group.Version.Epoch, group.Seqno, headersLost: true) is not [.., var last] lost)
        {
            return newest with { IsLastCommit = commits is [.., var final] && VersionOf(final) == group.Version };
        }
        // A fixed time and host make every attempt produce the same text.
        var (draft, version, time, host) = (new VolumeGroupDraft(group), VersionOf(last), DateTimeOffset.UnixEpoch.AddSeconds(1), "repair");
        if (GrantReplay.Apply(draft, lost, time, host) is null)
        {
            var replayed = draft.Build(version.Seqno, version.Epoch, time, "replay the journal", host);
            return new(replayed, $"{newest.Origin}, and {lost.Count} later commits in the journal", newest.Text) { IsLastCommit = true };
        }
        // R3, R22: a version above the journal's keeps the next SPM from trying the same replay.
        var epoch = journal.HighestEpoch + 1;
        var seqno = checked(version.Seqno + (uint)(2 * (epoch - version.Epoch)));
        return newest with { Group = new VolumeGroupDraft(group).Build(seqno, epoch, time, $"restore seqno {group.Seqno}", host) };
    }

    bool FailsChecksumOf(JournalBlock block) =>
        Text is { IsCommitted: false } && VersionOf(block) == Group.Version && block.Commit!.Value.Checksum != Text.Crc;

    static MetadataVersion VersionOf(JournalBlock block) => new(block.Position.Epoch, block.Commit!.Value.Seqno);

    static Refusal NothingSurvives(ILun lun) => Refusal.Damaged(
        $"{lun.Path}: no metadata that matches this LUN was found, and nothing was written. With --archive, specify a dump or the "
        + "directory 'metadata' of a node's state. If this is a secondary device, specify it with --device, and the first with --domain.");
}
