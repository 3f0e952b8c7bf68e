using OvirtSpm.Formats.Domain;
using OvirtSpm.Leases;

namespace OvirtSpm.VolumeOps;

/// <summary>A validated request to create a volume.</summary>
sealed record VolumeSpec(Guid Uuid, Guid Image, VolumeFormat Format, long CapacityBytes, string? Alias, bool NoZero)
{
    /// <summary>The volume below; <see cref="Guid.Empty"/> for none.</summary>
    public Guid Parent { get; init; }

    /// <summary>The volume's position among the snapshots of its image.</summary>
    public uint Sequence { get; init; }

    /// <summary>Modifies the slot before it is first written.</summary>
    public Func<VolumeSlot, VolumeSlot>? Amend { get; init; }

    public bool IsFlat { get; init; }

    /// <summary>The id of the volume's disk, unless the image UUID identifies it.</summary>
    public Guid? Disk { get; init; }

    /// <inheritdoc cref="CreateVolumeRequest.Guest"/>
    public Guid? Guest { get; init; }

    /// <summary>
    /// The volume is created as a snapshot, so that its image keeps a single top until <see cref="Images.DiskReplacement"/> promotes it.
    /// </summary>
    public bool IsReplacement => Replaces is not null;

    /// <summary>The top whose disk gets this volume as its new content.</summary>
    public Guid? Replaces { get; init; }

    public string Name => Uuid.ToString();

    /// <summary>Names the volume in a message, with its alias if it has one: a user does not know the UUID of a new layer.</summary>
    public string Called => Slot(Guid.Empty, DateTimeOffset.UnixEpoch).Alias is { } alias ? $"volume {Name} ('{alias}')" : $"volume {Name}";

    bool IsCompaction => Mark is { Kind: LiveKind.Overlay, Text: SnapshotLabel.Compaction };

    /// <summary>The overlay of a compaction has none, because QEMU before 8.2 aborts when it pulls into a partly written cluster.</summary>
    public bool HasSubclusters(SpaceTags rules) => rules.UsesSubclusters && !IsCompaction;

    /// <inheritdoc cref="CreateVolumeRequest.Devices"/>
    public IReadOnlyList<string>? Devices { get; init; }

    public LiveMark? Mark => LiveMark.Of(Slot(Guid.Empty, DateTimeOffset.UnixEpoch));

    /// <summary>False for a guest's record, and for the volumes of a marked operation, such as a snapshot or a revert.</summary>
    public bool IsNewDisk => Amend is null && Guest is null;

    public SpaceUse UseFor(ImageOrigin origin) =>
        origin is ImageOrigin.Arrival || IsCompaction || Mark?.Kind is LiveKind.Spare or LiveKind.Arrival
            ? SpaceUse.Maintenance : SpaceUse.Creation;

    /// <summary>The nominal size: the most that the volume needs without fragmentation (R45).</summary>
    public long MaximumBytes(long extentBytes) =>
        Format == VolumeFormat.Cow ? CowSizes.MaximumBytes(CapacityBytes, extentBytes) : CowSizes.RawBytes(CapacityBytes, extentBytes);

    /// <exception cref="Refusal">The request is invalid in itself. The domain's state is not checked here.</exception>
    public static VolumeSpec From(CreateVolumeRequest request, Guid domain, long extentBytes, IChoice choice)
    {
        if (!Guid.TryParse(request.Volume, out var uuid) || uuid == Guid.Empty)
        {
            throw Refusal.Invalid(
                $"'{TextRules.Shown(request.Volume)}' is not a uuid. The client chooses the uuid, so that a repeated request creates " +
                "only one volume.");
        }
        if (request.Now)
        {
            throw Refusal.Unsupported(
                "--now applies to volumes created from remote templates in a domain of thin volumes. " +
                "Templates in this domain are already present: omit --now.");
        }
        if (request is { Flat: true, Parent: not null })
        {
            throw Refusal.Invalid("a flat volume cannot have a parent. Create it as a copy, with --from.");
        }
        if (request.Image is not null && !Guid.TryParse(request.Image, out _))
        {
            throw Refusal.Invalid($"'{TextRules.Shown(request.Image)}' is not the uuid of an image.");
        }
        if (request.VirtualSizeBytes <= 0 || request.VirtualSizeBytes > DomainLimits.LargestDiskBytes)
        {
            throw Refusal.Invalid(
                $"a virtual size of {request.VirtualSizeBytes} bytes is out of range; " +
                $"use 1 byte to {SizeText.Format(DomainLimits.LargestDiskBytes)}.");
        }
        var format = request.Format switch
        {
            "cow" => VolumeFormat.Cow,
            "raw" => VolumeFormat.Raw,
            _ => throw Refusal.Invalid(
                $"format '{TextRules.Shown(request.Format)}' is unknown; use 'cow' (thin qcow2) or 'raw' (preallocated)."),
        };
        var wanted = new VolumeSpec(
            uuid,
            request.Image is null ? RandomIdentity.Guid(choice) : Guid.Parse(request.Image),
            format,
            format == VolumeFormat.Cow ? CowSizes.RoundCapacity(request.VirtualSizeBytes, request.Flat)
                : CowSizes.RawBytes(request.VirtualSizeBytes, extentBytes),
            request.Alias,
            request.NoZero)
        {
            IsFlat = request.Flat, Guest = request.Guest, Replaces = Guid.TryParse(request.Replaces, out var former) ? former : null,
        };
        if (wanted.Alias is { } alias)
        {
            // Validate the alias before any extent is allocated.
            TextRules.CheckAlias(alias, wanted.Slot(domain, DateTimeOffset.MaxValue));
        }
        return wanted;
    }

    /// <summary>Accepts an existing volume with this UUID as the result of a repeated request, if it matches.</summary>
    /// <param name="isCopy">
    /// The request determines the initial contents. If not, as in an upload, an existing volume is always a conflict.
    /// </param>
    /// <exception cref="Refusal">The existing volume differs from the requested one, or may differ.</exception>
    public VolumeInfo Accept(VolumeInfo there, bool isCopy) =>
        !isCopy ? throw Refusal.Conflict(
            $"volume {Uuid} already exists; its content was not compared with the new content. Delete it first, or choose another uuid.")
        : there.Slot is { } slot && slot.Format == Format && slot.CapacityBytes == CapacityBytes && slot.Parent == Parent
            && slot.IsFlat() == IsFlat ? there
        : throw Refusal.Conflict($"volume {Uuid} already exists with a different size, format or parent. Choose another uuid.");

    /// <summary>Builds the new volume's slot.</summary>
    public VolumeSlot Slot(Guid domain, DateTimeOffset now)
    {
        var slot = IsFlat ? PlainSlot(domain, now).AsFlat() : PlainSlot(domain, now);
        slot = IsReplacement ? slot.AsSnapshot(slot.CreatedUnixSeconds) : slot;
        slot = Guest is { } guest ? slot.AsGuest(guest) : slot;
        slot = slot.WithDiskId(Disk);
        return Amend?.Invoke(slot) ?? slot;
    }

    VolumeSlot PlainSlot(Guid domain, DateTimeOffset now) => new()
    {
        CapacityBytes = CapacityBytes,
        CreatedUnixSeconds = now.ToUnixTimeSeconds(),
        Description = Alias is null ? "" : DiskAlias.Describe(Alias),
        Domain = domain,
        Image = Image,
        Parent = Parent,
        Sequence = Sequence,
        Format = Format,
        Allocation = Format == VolumeFormat.Cow ? VolumeAllocation.Sparse : VolumeAllocation.Preallocated,
    };
}
