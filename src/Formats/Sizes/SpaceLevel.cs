namespace OvirtSpm.Formats.Sizes;

/// <summary>How close a pool is to full, in increasing order of severity.</summary>
public enum SpaceLevel
{
    Ample,

    /// <summary>The allocation has reached the warning percentage.</summary>
    Low,

    /// <summary>At the current growth rate, the pool will soon be full.</summary>
    Soon,

    /// <summary>Only the reserve for running guests is left.</summary>
    Reserve,

    /// <summary>Nothing is left: the next guest that needs space pauses.</summary>
    Full,
}
