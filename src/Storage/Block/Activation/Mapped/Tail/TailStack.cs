using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Storage.Block.Activation.Mapped.Tail;

/// <summary>
/// The maps above a volume's own map: the guest's map, a gate and hold at the volume's end, and one more pair for each extend that the
/// guest's map does not reflect yet.
/// </summary>
/// <remarks>
/// <code>
/// guest   0 .. end         volume's own map
///         end .. size      gate 1 ▶ hold 1 (suspended, table "error"): writes wait, flushes do not
/// grown:                   gate 1 ▶ hold 1: volume, then gate 2 ▶ hold 2 (suspended, "error")
/// reshaped:
/// guest   0 .. new end     volume's own map
///         new end .. size  gate 2 ▶ hold 2
/// </code>
/// Every step leaves what <see cref="TailChain.Read"/> understands. Not for several threads at once.
/// </remarks>
internal sealed class TailStack
{
    private readonly IDeviceMapper _mapper;
    private readonly MapIdentity _volume, _guest;
    private readonly string _number;
    private long _sizeBytes;
    private readonly long? _reserveBytes;
    private Func<long>? _nominalBytes;
    private TailChain _chain;
    private (long EndBytes, string? Gate) _shaped;
    private long _allocatedBytes, _readableBytes;

    private TailStack(IDeviceMapper mapper, MapIdentity volume, string number, TailChain chain, (long EndBytes, string? Gate) shaped, long allocatedBytes, long sizeBytes, long? reserveBytes)
    {
        (_mapper, _volume, _guest, _number) = (mapper, volume, TailLayers.GuestOf(volume), number);
        (_chain, _shaped, _allocatedBytes, _sizeBytes, _reserveBytes) = (chain, shaped, allocatedBytes, sizeBytes, reserveBytes);
    }

    /// <summary>The offset beyond which the guest's writes are held, or fail.</summary>
    public long EndBytes => _chain.EndBytes;

    /// <summary>The guest's map is read-only, and holds no requests.</summary>
    public bool IsReadOnly { get; private set; }

    public long SizeBytes => _sizeBytes;

    public bool IsDropped => _chain.IsDropped;

    /// <summary>G4: no write reaches the volume, and only <see cref="SetAccess"/> changes that.</summary>
    public bool IsStandby => _chain is { EndBytes: 0, IsDropped: false };

    /// <summary>The stack is in standby, and holds reads as well as writes.</summary>
    public bool HoldsReads => IsStandby && _readableBytes == 0;

    public bool IsShaped => _shaped == (_chain.EndBytes, HeldGate(_chain));

    /// <summary>R15: the space that is kept beyond the guest's writable end. A volume that lacks it gets it with the next extend.</summary>
    public long ReserveBytes => _reserveBytes ?? 0;

    /// <summary>The guest's map ends without a gate, so no held request can block a reload of its table.</summary>
    public bool EndsGuest => _shaped.Gate is null;

    public InFlight Waiting => HeldGate(_chain) is { } gate ? _mapper.InFlight(gate) : default;

    /// <summary>Creates the stack above a volume's own map, which no program may have open.</summary>
    /// <param name="writtenBytes">The end of the data in use.</param>
    public static TailStack Create(
        IDeviceMapper mapper, MapIdentity volume, long allocatedBytes, long writtenBytes, long sizeBytes, long reserveBytes,
        bool readOnly = false, Func<long>? nominalBytes = null)
    {
        var (guest, own) = (TailLayers.GuestOf(volume), Require(mapper, volume.Uuid));
        // R15: the reserve is most of the part of the last extent that the guest has not written to.
        var writable = TailTable.WritableBytes(allocatedBytes, reserveBytes, nominalBytes?.Invoke());
        var end = Math.Min(allocatedBytes, Math.Max(writable, TailTable.FirstEnd(allocatedBytes, writtenBytes)));
        var chain = new TailChain(end, [], IsDropped: true);
        var stack = new TailStack(mapper, volume, own.Number, chain, (end, null), allocatedBytes, sizeBytes, reserveBytes) { IsReadOnly = readOnly };
        stack._nominalBytes = nominalBytes;
        stack.Hold(end);
        stack._shaped = (end, HeldGate(stack._chain));
        mapper.Create(guest.Name, guest.Uuid);
        mapper.Load(guest.Uuid, stack.GuestTable(stack._chain), readOnly);
        mapper.Resume(guest.Uuid);
        return stack;
    }

    /// <summary>
    /// Adopts the stack that a previous node process left under a running guest. Held requests stay held unless space is available.
    /// </summary>
    /// <param name="reserveBytes">Null to stop holding writes.</param>
    /// <returns>Null if the maps do not have a layout that this class creates.</returns>
    public static TailStack? Restore(
        IDeviceMapper mapper, MapIdentity volume, long allocatedBytes, long sizeBytes, long? reserveBytes, Func<long>? nominalBytes = null)
    {
        var (layers, own) = (LayersOf(mapper, volume.Uuid), Require(mapper, volume.Uuid));
        if (layers.FirstOrDefault(map => TailLayers.IsGuest(map.Uuid)) is not { HasLive: true } guest || TailChain.Read(guest, own.Number, layers) is not { } chain)
        {
            return null;
        }
        var shaped = TailTable.ShapeOf(guest.Live, own.Number);
        var size = shaped.Gate is not null ? guest.Live.Sum(target => target.LengthSectors) * TailTable.SectorBytes : sizeBytes;
        var stack = new TailStack(mapper, volume, own.Number, chain, shaped, allocatedBytes, size, reserveBytes) { IsReadOnly = guest.ReadOnly };
        stack._nominalBytes = nominalBytes;
        stack._readableBytes = guest.Live[0].Type == "delay" ? guest.Live[0].LengthSectors * TailTable.SectorBytes : 0;
        if (!stack.TryShorten(allocatedBytes) && guest.HasInactive)
        {
            // The node was killed between load and resume. Replace the inactive table, which keeps obsolete maps open.
            mapper.Load(guest.Uuid, guest.Live, guest.ReadOnly);
        }
        if (!chain.IsDropped)
        {
            var hold = layers.First(map => map.Uuid == stack.HoldOf(chain.Links[^1]));
            if (hold.HasInactive)
            {
                mapper.Load(hold.Uuid, hold.Live, readOnly: false);
            }
            if (!hold.IsSuspended)
            {
                // The hold was left resumed, by the guard or by a node that was killed while failing the held requests.
                mapper.Suspend(hold.Uuid);
            }
        }
        var used = chain.Links.SelectMany(link => new[] { stack.GateOf(link), stack.HoldOf(link) }).Append(guest.Uuid).ToHashSet();
        TailRemoval.RemoveEach(mapper, [.. layers.Select(map => map.Uuid).Where(uuid => !used.Contains(uuid))]);
        if (reserveBytes is null)
        {
            stack.Drop();
        }
        // Catch up if the node was killed after extending only the volume's own map, or dropped the hold when it shut down.
        stack.Grown(allocatedBytes);
        return stack;
    }

    /// <summary>Whether a volume's guest map still has the layout that <see cref="StandBy"/> gave it.</summary>
    public static bool WasStandby(IDeviceMapper mapper, MapIdentity volume) =>
        mapper.Find(TailLayers.GuestOf(volume).Uuid) is { HasLive: true } guest && mapper.Find(volume.Uuid) is { } own
        && TailTable.ShapeOf(guest.Live, own.Number) is (0, not null);

    /// <summary>G4: from now on every write waits. Returns when those that are in flight have completed.</summary>
    /// <remarks>The device keeps its full size: QEMU reads zeros beyond the size that it has cached.</remarks>
    public void StandBy(bool holdsReads)
    {
        if (IsStandby)
        {
            return;
        }
        Drop();
        var (before, wasReadOnly) = (_chain, IsReadOnly);
        try
        {
            AddLink(0);
            _chain = _chain with { Links = [_chain.Links[^1]] };
            (IsReadOnly, _readableBytes) = (false, holdsReads ? 0 : Math.Min(_allocatedBytes, _sizeBytes));
            Reshape();
        }
        catch
        {
            (_chain, IsReadOnly) = (before, wasReadOnly);
            throw;
        }
        TailRemoval.RemoveEach(_mapper, [.. before.Links.SelectMany(link => new[] { GateOf(link), HoldOf(link) })]);
    }

    /// <summary>
    /// Follows an extend of the volume's own map. Held requests that fit proceed; the others are held beyond the new end.
    /// </summary>
    public void Grown(long allocatedBytes)
    {
        _allocatedBytes = allocatedBytes;
        if (!IsStandby)
        {
            // R15: keep the last extent as the reserve, except for any part that the guest could already write to.
            Open(allocatedBytes >= _sizeBytes ? _sizeBytes
                : Math.Max(_chain.EndBytes, TailTable.WritableBytes(allocatedBytes, ReserveBytes, _nominalBytes?.Invoke())));
        }
    }

    /// <summary>R51: ends a read-only guest's map where the volume is about to end. Returns false if it changed nothing.</summary>
    public bool TryShorten(long allocatedBytes)
    {
        if (!IsReadOnly || !IsDropped || Math.Max(_allocatedBytes, _chain.EndBytes) <= allocatedBytes)
        {
            return false;
        }
        (_allocatedBytes, _chain) = (allocatedBytes, _chain with { EndBytes = Math.Min(_chain.EndBytes, allocatedBytes) });
        Reshape();
        return true;
    }

    private void Open(long end)
    {
        var lacksHold = _chain.IsDropped && end != _sizeBytes && _reserveBytes is not null;
        if (end == _chain.EndBytes && !lacksHold)
        {
            return;
        }
        var before = _chain;
        try
        {
            Hold(end);
            if (HeldGate(before) is not null)
            {
                Release(before, end, HeldGate(_chain));
            }
        }
        catch
        {
            // The requests are still in the old hold, so keep tracking it. Deactivation or a restart of the node removes the new maps.
            _chain = before;
            throw;
        }
    }

    /// <summary>
    /// Loads the new table of the guest's map. The caller then calls <see cref="Resume"/>, which waits for all I/O in flight, and
    /// <see cref="Reshaped"/>.
    /// </summary>
    public TailChain BeginReshape()
    {
        _mapper.Load(_guest.Uuid, GuestTable(_chain), IsReadOnly);
        return _chain;
    }

    public void Resume() => _mapper.Resume(_guest.Uuid);

    /// <summary>Runs all three steps of a reshape synchronously.</summary>
    public void Reshape()
    {
        var to = BeginReshape();
        Resume();
        Reshaped(to);
    }

    /// <summary>Completes a reshape by removing the gates and holds that the new table bypasses.</summary>
    public void Reshaped(TailChain to)
    {
        _shaped = (to.EndBytes, HeldGate(to));
        var gone = to.Links.Where(link => link.Gate != _shaped.Gate).ToList();
        _chain = _chain with { Links = [.. _chain.Links.Except(gone)] };
        TailRemoval.RemoveEach(_mapper, [.. gone.SelectMany(link => new[] { GateOf(link), HoldOf(link) })]);
    }

    /// <summary>R15: releases the held requests into the reserve. Requests beyond it fail until the volume is extended.</summary>
    public void Drop()
    {
        if (HeldGate(_chain) is not null && !IsStandby)
        {
            var end = Math.Min(_allocatedBytes, _sizeBytes);
            Release(_chain, end, null);
            _chain = _chain with { EndBytes = end, IsDropped = true };
        }
    }

    /// <summary>Changes the access mode or the size. The holds' tables depend on the size, so they are replaced.</summary>
    public void SetAccess(bool readOnly, long sizeBytes)
    {
        if (IsStandby)
        {
            if (readOnly)
            {
                return;
            }
            // No reserve until the next extend: the other host's guest may have written into the last extent.
            Open(Math.Min(_allocatedBytes, _sizeBytes));
        }
        var hasTail = !(EndsGuest && IsDropped);
        if (sizeBytes != _sizeBytes || readOnly && hasTail)
        {
            Drop();
            Reshape();
        }
        (IsReadOnly, _sizeBytes) = (readOnly, sizeBytes);
        // If a gate remains, the size is unchanged, and a reshape here would wait for held writes.
        if (EndsGuest)
        {
            Grown(_allocatedBytes);
            Reshape();
        }
    }

    /// <summary>Fails the held requests, and suspends the hold again.</summary>
    public void Fail()
    {
        if (!_chain.IsDropped)
        {
            Fail(_mapper, HoldOf(_chain.Links[^1]), _sizeBytes - _chain.EndBytes);
            _mapper.Suspend(HoldOf(_chain.Links[^1]));
        }
    }

    /// <summary>
    /// Suspends the hold again if it was resumed externally: by a guard that presumed this node dead, or with 'dmsetup resume'.
    /// </summary>
    /// <returns>True if the hold had been resumed.</returns>
    public bool HoldAgain()
    {
        if (_chain.IsDropped || _mapper.Find(HoldOf(_chain.Links[^1])) is not { IsSuspended: false, Live: [{ Type: "error" }] } hold)
        {
            return false;
        }
        _mapper.Suspend(hold.Uuid);
        return true;
    }

    /// <summary>A program has opened the hold itself, as <c>parted -l</c> does. No gate counts its reads.</summary>
    public bool HasStrayOpener() => !_chain.IsDropped && _mapper.Find(HoldOf(_chain.Links[^1])) is { OpenCount: > 1 };

    /// <summary>R11: fails the held requests, and all further I/O to the stack's maps.</summary>
    public static void CutOff(IDeviceMapper mapper, string volumeUuid)
    {
        FailAll(mapper, volumeUuid);
        foreach (var map in LayersOf(mapper, volumeUuid).OrderBy(map => !TailLayers.IsGuest(map.Uuid)))
        {
            MappedVolume.FailFromNowOn(mapper, map);
        }
    }

    /// <summary>R17: fails the held requests of a volume that this node is not serving.</summary>
    public static void FailAll(IDeviceMapper mapper, string volumeUuid)
    {
        foreach (var hold in LayersOf(mapper, volumeUuid).Where(map => TailLayers.IsHold(map.Uuid) && map.Live is [{ Type: "error" }]))
        {
            Fail(mapper, hold.Uuid, hold.Live[0].LengthSectors * TailTable.SectorBytes);
        }
    }

    private static void Fail(IDeviceMapper mapper, string hold, long lengthBytes)
    {
        mapper.Load(hold, TailTable.Error(lengthBytes), readOnly: false);
        mapper.Resume(hold);
    }

    private void Release(TailChain held, long end, string? gate)
    {
        var hold = HoldOf(held.Links[^1]);
        // R17: held requests proceed only while the guest's map is open, so that those of a dead guest never reach the volume.
        var mayPass = end > held.EndBytes && (_mapper.Find(_guest.Uuid) is { OpenCount: > 0 } || _mapper.InFlight(held.Links[^1].Gate).IsNone);
        _mapper.Load(hold, mayPass ? TailTable.Passing(_number, held.EndBytes, end, gate, _sizeBytes)
            : TailTable.Error(_sizeBytes - held.EndBytes), readOnly: false);
        _mapper.Resume(hold);
    }

    /// <summary>
    /// Adds a hold at <paramref name="end"/>, unless the volume is read-only or at its maximum size, or holding is disabled.
    /// </summary>
    private void Hold(long end)
    {
        if (end >= _sizeBytes || _reserveBytes is null || IsReadOnly)
        {
            _chain = _chain with { EndBytes = end, IsDropped = true };
            return;
        }
        AddLink(end);
    }

    private void AddLink(long end)
    {
        var length = _sizeBytes - end;
        var number = _chain.Links.Select(link => link.Number).DefaultIfEmpty(0).Max() + 1;
        while (_mapper.Find(TailLayers.HoldOf(_volume, number).Uuid) is not null || _mapper.Find(TailLayers.GateOf(_volume, number).Uuid) is not null)
        {
            // An old map with this number still exists, because a program had it open when it was to be removed.
            number++;
        }
        var (gate, hold) = (TailLayers.GateOf(_volume, number), TailLayers.HoldOf(_volume, number));
        _mapper.Create(hold.Name, hold.Uuid);
        _mapper.Load(hold.Uuid, TailTable.Error(length), readOnly: false);
        _mapper.Resume(hold.Uuid);
        _mapper.Suspend(hold.Uuid);
        _mapper.Create(gate.Name, gate.Uuid);
        _mapper.Load(gate.Uuid, TailTable.Gate(Require(_mapper, hold.Uuid).Number, length), readOnly: false);
        _mapper.Resume(gate.Uuid);
        _chain = new TailChain(end, [.. _chain.Links, new TailLink(number, end, Require(_mapper, gate.Uuid).Number)], IsDropped: false);
    }

    private IReadOnlyList<MapTarget> GuestTable(TailChain chain) => chain.EndBytes == 0 && HeldGate(chain) is { } gate
        ? TailTable.Standby(_number, _readableBytes, gate, _sizeBytes)
        : TailTable.Guest(_number, chain.EndBytes, HeldGate(chain), _sizeBytes);

    private string GateOf(TailLink link) => TailLayers.GateOf(_volume, link.Number).Uuid;

    private string HoldOf(TailLink link) => TailLayers.HoldOf(_volume, link.Number).Uuid;

    private static string? HeldGate(TailChain chain) => chain.IsDropped ? null : chain.Links[^1].Gate;

    private static MapState Require(IDeviceMapper mapper, string uuid) => mapper.Find(uuid) ?? throw new IOException($"another program removed map {uuid}");

    private static List<MapState> LayersOf(IDeviceMapper mapper, string volumeUuid) =>
        [.. mapper.LayersOf(volumeUuid).Select(mapper.Find).OfType<MapState>()];
}
