namespace OvirtSpm.VolumeOps;

/// <summary>Port: what <see cref="Admission"/> needs from a pool.</summary>
interface IAdmittedPool : IStoragePool
{
    /// <summary>Volumes on local storage form no chains: a volume that is created from another one is a copy.</summary>
    bool IsLocal { get; }

    /// <exception cref="Refusal">The reference is unknown or ambiguous.</exception>
    Task<VolumeInfo> ResolveAsync(string reference);

    /// <summary>The volumes of this volume's image, including itself.</summary>
    Task<IEnumerable<VolumeInfo>> ImageOfAsync(VolumeInfo volume);

    /// <summary>The volumes that have this alias, except those whose creation has not finished.</summary>
    Task<IEnumerable<Guid>> CalledAsync(string alias);

    /// <returns>Null if the volume does not exist.</returns>
    Task<VolumeReply?> DescribeAsync(Guid volume);
}
