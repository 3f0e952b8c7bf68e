namespace OvirtSpm.Storage.Block.Domain;

/// <summary>Remembers the newest metadata that this process has seen, in order to validate what it later reads from the disk.</summary>
sealed class SeenMetadata(VolumeGroup first)
{
    readonly Lock gate = new();
    MetadataVersion newest = first.Version;
    VolumeGroup? ours = first.HasTripwire ? first : null;
    MetadataVersion journaled = first.HasTripwire ? first.Version : default;
    ulong wholeEpoch;

    public SeenFences Fences { get; } = new(first);

    /// <summary>R5: metadata older than this version is rejected.</summary>
    public MetadataVersion Newest
    {
        get
        {
            lock (gate)
            {
                return newest;
            }
        }
    }

    /// <summary>R57: the newest commit of ovirt-spm that any read has shown. The journal had it before a header named it.</summary>
    public MetadataVersion Journaled
    {
        get
        {
            lock (gate)
            {
                return journaled;
            }
        }
    }

    /// <summary>R22: the newest text written by ovirt-spm, against which a takeover validates a foreign text.</summary>
    /// <remarks>This text is kept only in memory, not in the journal, so an operator can accept a loss by restarting the nodes.</remarks>
    public KnownGroup? Known
    {
        get
        {
            lock (gate)
            {
                return ours is null ? null : new KnownGroup(ours, ours.Epoch == wholeEpoch);
            }
        }
    }

    /// <summary>Unlike <see cref="Observe"/>, this also takes a commit that has reached only one header.</summary>
    public void NoteJournaled(VolumeGroup group)
    {
        lock (gate)
        {
            journaled = group.HasTripwire && group.Version > journaled ? group.Version : journaled;
        }
    }

    public void Observe(VolumeGroup group)
    {
        NoteJournaled(group);
        Fences.Observe(group);
        lock (gate)
        {
            newest = group.Version > newest ? group.Version : newest;
            ours = group.HasTripwire && (ours is null || group.Version > ours.Version) ? group : ours;
        }
    }

    /// <summary>Records that this process is the SPM of this text's epoch, and so sees every commit in it.</summary>
    public void ObserveAsSpm(VolumeGroup group)
    {
        Observe(group);
        lock (gate)
        {
            wholeEpoch = group.Version.Epoch;
        }
    }

    /// <summary>Records that a commit's outcome is unknown, so volumes that it deleted may legitimately be missing.</summary>
    public void NoteUnknownOutcome()
    {
        lock (gate)
        {
            wholeEpoch = 0;
        }
    }
}
