namespace OvirtSpm.Contracts;

/// <summary>Lists or removes the leftovers of crashes.</summary>
/// <param name="Collect">Remove what is proven to be unused; false: a dry run that writes nothing.</param>
public sealed record GarbageRequest(bool Collect) : IPoolRequest<GarbageReply>
{
    bool IPoolRequest.OnlyReads => !Collect;
}

/// <summary>What a crash, or another program, left in a domain.</summary>
/// <param name="Items">The items, in the order in which they are collected.</param>
public sealed record GarbageReply(IReadOnlyList<GarbageItem> Items);

/// <param name="Kind"><c>creation</c>, <c>removal</c>, <c>slots</c>, <c>lease</c>, <c>activation</c>, <c>volume</c> or <c>file</c>.</param>
/// <param name="Place">The affected volume, slots, record or host id.</param>
/// <param name="Reason">Why the item is listed.</param>
/// <param name="Action">What collecting the item does; null if it is only reported.</param>
/// <param name="Outcome">The result of collecting the item; null in a dry run, or if it is only reported.</param>
/// <param name="Collected">The item has been removed.</param>
public sealed record GarbageItem(string Kind, string Place, string Reason, string? Action, string? Outcome = null, bool Collected = false);
