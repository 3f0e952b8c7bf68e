using OvirtSpm.Formats.Domain;
using OvirtSpm.Formats.EventLog;

namespace OvirtSpm.Formats.SpmVolume;

/// <summary>The layout of the <c>spm</c> volume. Offsets are relative to its start.</summary>
/// <remarks>
/// <code>
///   0          superblock, one sector             second copy at 64 KiB
///   1 MiB      host records, first copies         host h in sector h − 1
///   2 MiB      host records, second copies        host h in sector h − 1
///   3 MiB      the term sector                    zeros until a pool uses quick takeover
///   4 MiB      activation maps                    512-byte sectors: host h in sectors 2(h − 1), 2(h − 1) + 1; 4096: in sector h − 1
///   8 MiB      the last slot changes, one sector
///   9 MiB      the last changes of guests         host h in sector h − 1
///   16 MiB     journal, 96 MiB
///   112 MiB    member records, first copies       host h in sector h − 1
///   113 MiB    member records, second copies      host h in sector h − 1
///   114 MiB    grants, first copies               number g in sector g − 1
///   115 MiB    grants, second copies              number g in sector g − 1
///   116 MiB    the pool's CA, one sector          second copy at 117 MiB
///   118 MiB    commit decisions, first copies     host h in sector h − 1
///   119 MiB    commit decisions, second copies    host h in sector h − 1
///   120 MiB    the event log, 8 MiB               see <see cref="EventRing"/>
/// </code>
/// The offsets from 112 MiB on are fixed and not listed in the superblock, since every release creates that space zeroed. The two copies of
/// a record are 1 MiB apart: a 512e disk rewrites seven neighbors with each sector, and a power failure during that write must not destroy
/// both copies.
/// </remarks>
public sealed record SpmLayout
{
    public const long VolumeBytes = 128L << 20;
    public const long SuperblockOffsetBytes = 0;

    /// <summary>The second superblock, so that one corrupt sector cannot make the domain unreadable.</summary>
    public const long SuperblockCopyOffsetBytes = 64L << 10;

    /// <summary>
    /// The offset of the <see cref="TermRecord"/>. It is not listed in the superblock, because older domains have the same space unused.
    /// </summary>
    public const long TermOffsetBytes = 3L << 20;

    /// <summary>The offset of the <see cref="SlotChanges"/>, which the superblock does not list either.</summary>
    public const long SlotChangesOffsetBytes = 8L << 20;

    /// <summary>H18: the offset of each host's <see cref="SlotChanges"/> for the guests' records.</summary>
    public const long RecordChangesOffsetBytes = 9L << 20;

    /// <summary>The number of host ids that have room for a host record and an activation map.</summary>
    public const int Hosts = DomainLimits.MaximumHostId;

    private const long MiB = 1L << 20;

    /// <summary>Two copies of each host's member record, 1 MiB apart.</summary>
    public static readonly Region MemberRecords = new(112 * MiB, 2 * MiB);

    /// <summary>Two copies of each grant, 1 MiB apart.</summary>
    public static readonly Region Grants = new(114 * MiB, 2 * MiB);

    /// <summary>Two copies of the CA certificate, 1 MiB apart.</summary>
    public static readonly Region Authority = new(116 * MiB, 2 * MiB);

    /// <summary>Two copies of each host's commit decisions (G2), 1 MiB apart.</summary>
    public static readonly Region Decisions = new(118 * MiB, 2 * MiB);

    /// <summary>The event log. It is not listed in the superblock, because older domains have the same space unused.</summary>
    public static readonly Region Events = new(120 * MiB, 8 * MiB);

    public SpmLayout(int sectorSize, Region hostRecordsFirst, Region hostRecordsSecond, Region activationMaps, Region journal)
    {
        if (sectorSize is not (512 or 4096))
        {
            throw new ArgumentOutOfRangeException(nameof(sectorSize), sectorSize, "sectors are 512 or 4096 bytes");
        }

        SectorSize = sectorSize;
        HostRecordsFirst = hostRecordsFirst;
        HostRecordsSecond = hostRecordsSecond;
        ActivationMaps = activationMaps;
        Journal = journal;
    }

    public int SectorSize { get; }

    public Region HostRecordsFirst { get; }

    public Region HostRecordsSecond { get; }

    public Region ActivationMaps { get; }

    public Region Journal { get; }

    /// <summary>The number of self-contained sectors in one host's activation map.</summary>
    public int MapParts => SectorSize == 512 ? 2 : 1;

    /// <summary>The bytes in use at the start of each of the two host record regions.</summary>
    public int HostRecordBytes => Hosts * SectorSize;

    /// <summary>The bytes in use at the start of the map region.</summary>
    public int ActivationMapBytes => Hosts * MapParts * SectorSize;

    /// <summary>The layout a new domain gets.</summary>
    public static SpmLayout Create(int sectorSize) => new(
        sectorSize, new Region(1 * MiB, MiB), new Region(2 * MiB, MiB), new Region(4 * MiB, 2 * MiB), new Region(16 * MiB, 96 * MiB));

    /// <param name="copy">Which copy of the record: 0 or 1.</param>
    public long HostRecordOffsetBytes(int host, int copy)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)copy, 1u);
        return (copy == 0 ? HostRecordsFirst : HostRecordsSecond).OffsetBytes + (long)(Checked(host) - 1) * SectorSize;
    }

    /// <param name="copy">Which copy of the record: 0 or 1.</param>
    public long MemberRecordOffsetBytes(int host, int copy)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)copy, 1u);
        return MemberRecords.OffsetBytes + copy * MiB + (long)(Checked(host) - 1) * SectorSize;
    }

    /// <param name="copy">Which copy of the record: 0 or 1.</param>
    public long DecisionOffsetBytes(int host, int copy) => Decisions.OffsetBytes + copy * MiB + (long)(Checked(host) - 1) * SectorSize;

    /// <param name="part">The sector within the host's map: 0 or 1 with 512-byte sectors, otherwise 0.</param>
    public long MapOffsetBytes(int host, int part)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((uint)part, (uint)MapParts);
        return ActivationMaps.OffsetBytes + ((long)(Checked(host) - 1) * MapParts + part) * SectorSize;
    }

    public static bool IsHost(int host) => host is >= 1 and <= Hosts;

    private static int Checked(int host) =>
        IsHost(host) ? host : throw new ArgumentOutOfRangeException(nameof(host), host, $"host ids are 1 to {Hosts}");
}
