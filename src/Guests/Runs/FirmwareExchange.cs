using System.Collections.Immutable;

namespace OvirtSpm.Guests.Runs;

/// <summary>H11: reconciles the NVRAM and the TPM of a record with this host's files, once, and keeps what it replaces.</summary>
/// <param name="domain">The definition that this host is going to use.</param>
/// <param name="last">This host's last run of the guest.</param>
sealed class FirmwareExchange(GuestRecord record, DomainXml domain, FirmwareFiles files, HostRun? last, KeptGuests kept, GuestNotes notes)
{
    /// <summary>The files belong to the guest's last run.</summary>
    public bool IsLastHost { get; init; }

    /// <summary>False if the record is about to be deleted, or belongs to another host's open run.</summary>
    public bool MayStore { get; init; } = true;

    /// <summary>False while a QEMU has the files.</summary>
    public bool MayWrite { get; init; } = true;

    /// <summary>The definition is being registered, so its origins replace the record's.</summary>
    public bool IsRegistering { get; init; }

    /// <summary>The record with the resulting firmware state.</summary>
    public GuestRecord Record { get => field ?? record; private set; }

    /// <summary>What the host's run must remember once <see cref="Record"/> is stored.</summary>
    public ImmutableDictionary<string, ExchangedPart> Exchanged { get => field ?? last?.Exchanged ?? []; private set; }

    /// <summary>The parts that the definition gives another origin than the record.</summary>
    public List<string> ChangedParts => [.. files.Parts.Where(part => OriginOf(part).ConflictsWith(FirmwareOrigin.Of(record, part)))];

    FirmwareState Found => field ??= files.Read(flushes: true);

    FirmwareState Stored => field ??= FirmwareState.Of(record);

    public FirmwareExchange Run()
    {
        foreach (var part in files.Parts)
        {
            Reconcile(part);
        }
        return this;
    }

    /// <summary>Before a migration overwrites the files, keeps them unless the pool has, or once had, their content.</summary>
    public FirmwareExchange KeepChangedFiles()
    {
        foreach (var part in files.Parts)
        {
            if (IsChanged(part) && Found.Part(part).Checksum != Stored.Part(part).Checksum)
            {
                KeepFile(part);
            }
            Exchanged = Exchanged.SetItem(part, new(Exchanged.GetValueOrDefault(part)?.Checksum, OriginOf(part)));
        }
        return this;
    }

    void Reconcile(string part)
    {
        var (pool, file, origin) = (Stored.Part(part), Found.Part(part), FirmwareOrigin.Of(record, part));
        if (origin is null)
        {
            Store(part, file);
        }
        else if (OriginOf(part).ConflictsWith(origin))
        {
            ChangeOrigin(part, IsLastHost ? file : FirmwareState.Empty);
        }
        else if (file.Checksum == pool.Checksum)
        {
            Remember(part, pool);
        }
        else if (!IsChanged(part) && MayWrite)
        {
            Write(part, pool);
        }
        else if (IsLastHost && !file.IsEmpty && !origin.ConflictsWith(last?.Exchanged.GetValueOrDefault(part)?.Origin))
        {
            KeepRecordAndStore(part, file);
        }
        else if (MayWrite)
        {
            KeepFile(part);
            Write(part, pool);
        }
    }

    FirmwareOrigin OriginOf(string part) => FirmwareOrigin.Of(domain, part);

    bool IsChanged(string part) =>
        Found.Part(part) is { IsEmpty: false } file && file.Checksum != last?.Exchanged.GetValueOrDefault(part)?.Checksum;

    void ChangeOrigin(string part, FirmwareState next)
    {
        if (!IsRegistering)
        {
            return;
        }
        var path = kept.Keep(record);
        notes.Warnings.Add($"guest '{domain.Name}' has another {FirmwareState.OriginName(part)}, so it gets "
            + $"{(next.IsEmpty ? "new" : "this host's")} {FirmwareState.Title(part)}. The pool's copy is kept in {path}");
        var origins = Record.Origin?.ToImmutableDictionary() ?? [];
        Record = Record with { Origin = origins.SetItem(part, OriginOf(part)), Firmware = With(part, next) };
        if (Found.Part(part).Checksum == next.Checksum)
        {
            Remember(part, next);
        }
    }

    void KeepRecordAndStore(string part, FirmwareState file)
    {
        if (MayStore)
        {
            var path = kept.Keep(record);
            notes.Warnings.Add($"the pool takes this host's changed {FirmwareState.Title(part)} for guest '{domain.Name}'. Its former "
                + $"copy is kept in {path}");
            Store(part, file);
        }
    }

    void KeepFile(string part)
    {
        var path = kept.Keep(DomainXml.Parse(record.Xml), Found);
        notes.Warnings.Add($"this host had other {FirmwareState.Title(part)} for guest '{domain.Name}' than the pool, but did not run "
            + $"it last. This host's copy is replaced, and kept in {path}");
    }

    void Store(string part, FirmwareState file)
    {
        if (MayStore)
        {
            Record = file.IsEmpty ? Record : Record with { Firmware = With(part, file) };
            Remember(part, file);
        }
    }

    void Write(string part, FirmwareState pool)
    {
        files.Write(part, pool);
        Remember(part, pool);
    }

    void Remember(string part, FirmwareState state) => Exchanged = Exchanged.SetItem(part, new(state.Checksum, OriginOf(part)));

    Dictionary<string, byte[]> With(string part, FirmwareState state) => FirmwareState.Of(Record).With([part], state).Compress();
}
