namespace OvirtSpm.Guests.Host;

/// <summary>What a request reports besides its result.</summary>
sealed record GuestNotes
{
    public List<string> Warnings { get; set; } = [];

    /// <summary>The paths of the archives in <see cref="Store.KeptGuests"/>.</summary>
    public List<string> Kept { get; set; } = [];

    public DefinitionReply AddTo(DefinitionReply reply) => reply with
    {
        Warnings = [.. (reply.Warnings ?? []).Union(Warnings)],
        Kept = (reply.Kept ?? []).Union(Kept).ToList() is [_, ..] paths ? paths : null,
    };
}
