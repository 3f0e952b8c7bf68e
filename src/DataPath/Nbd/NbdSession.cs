namespace OvirtSpm.DataPath.Nbd;

/// <summary>What client and server agreed on before the first request.</summary>
internal sealed class NbdSession
{
    public bool NoZeroes { get; set; }

    public bool StructuredReplies { get; set; }

    public bool BaseAllocation { get; set; }

    /// <summary>The client may only read, even if the export is writable.</summary>
    public bool IsReader { get; set; }

    public NbdTransmissionFlags Flags(INbdExport export) =>
        NbdTransmissionFlags.HasFlags | NbdTransmissionFlags.SendFlush | NbdTransmissionFlags.SendFua
        // Multi-conn is safe: a flush covers the acknowledged writes of all connections, and reads are never cached.
        | NbdTransmissionFlags.CanMultiConn
        | (StructuredReplies ? NbdTransmissionFlags.SendDf : 0)
        | (export.ReadOnly || IsReader
            ? NbdTransmissionFlags.ReadOnly
            : NbdTransmissionFlags.SendTrim | NbdTransmissionFlags.SendWriteZeroes | NbdTransmissionFlags.SendFastZero);
}
