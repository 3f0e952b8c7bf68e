namespace OvirtSpm.Monitor.Watermark;

/// <summary>The state of a watched disk. Whether its guest is paused for space is tracked separately.</summary>
public enum DiskPhase
{
    /// <summary>The disk's sizes have not been read yet.</summary>
    New,

    /// <summary>The threshold is set; nothing to do until QEMU reports it passed.</summary>
    Quiet,

    /// <summary>An extend is under way.</summary>
    Asked,

    /// <summary>The extend was refused, and will be retried after a delay. The state's detail gives the reason.</summary>
    Refused,

    /// <summary>The larger size is usable, and the next threshold is being set.</summary>
    Extended,

    /// <summary>QEMU refused the threshold. The disk is polled instead, and each poll retries it.</summary>
    Unarmed,

    /// <summary>The volume has reached its maximum size, so no threshold is set and no extend is requested.</summary>
    Full,

    /// <summary>
    /// A write ended far beyond what the policy would allocate, which usually means a corrupt image. The volume is not extended.
    /// </summary>
    Implausible,

    /// <summary>The connection to QEMU or the block node is gone. The values shown are the last known ones.</summary>
    Lost,
}
