namespace OvirtSpm.Formats.Qcow2;

/// <summary>Receives every range of an image that its metadata refers to.</summary>
internal interface IQcow2References
{
    /// <param name="copied">The entry's COPIED flag, which claims a refcount of exactly 1. Null where the flag does not apply.</param>
    void Uses(long offsetBytes, long lengthBytes, bool? copied = null);

    /// <summary>Reports a guest data cluster of the active layer.</summary>
    void Maps(bool compressed);

    /// <summary>Reports an invalid entry, whose target may be skipped. An implementation that needs every reference must throw.</summary>
    void Wrong(Qcow2Fault fault, string what);
}
