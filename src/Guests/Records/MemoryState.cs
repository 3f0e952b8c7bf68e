namespace OvirtSpm.Guests.Records;

/// <summary>G7: the values of <see cref="GuestRecord.Memory"/>.</summary>
static class MemoryState
{
    /// <summary>The memory was saved with <c>virsh managedsave</c>, or with <c>virsh save</c>.</summary>
    public const string Managed = "managed", OwnFile = "file";

    /// <summary>A user has given the memory up. A host that was away then deletes it on its return.</summary>
    public const string Discarded = "discarded";
}
