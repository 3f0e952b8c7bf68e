namespace OvirtSpm.Guests.References;

/// <summary>The UUID in the path of one layer.</summary>
/// <param name="IsDisk">The path is a permanent one, which has an address of <see cref="DiskMap"/>. Others have a volume's UUID.</param>
readonly record struct LayerName(Guid Id, bool IsDisk);
