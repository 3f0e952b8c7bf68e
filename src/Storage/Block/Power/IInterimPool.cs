namespace OvirtSpm.Storage.Block.Power;

/// <summary>An SPM's term, as far as it may be waiting for its predecessor.</summary>
interface IInterimPool
{
    /// <summary>R37: commits the tag of a deposed SPM that is proven off, which ends the interim.</summary>
    Task EndInterimIfOffAsync();
}
