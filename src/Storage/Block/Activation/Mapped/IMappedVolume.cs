namespace OvirtSpm.Storage.Block.Activation.Mapped;

/// <summary>An active volume that guests access through device-mapper.</summary>
interface IMappedVolume : ILiveVolume, IServedVolume;
