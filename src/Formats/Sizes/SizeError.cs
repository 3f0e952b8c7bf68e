namespace OvirtSpm.Formats.Sizes;

/// <summary>Why a text is not a size.</summary>
public enum SizeError
{
    None,
    Empty,
    NotANumber,
    Zero,
    Negative,

    /// <summary>The number has an unrecognized suffix.</summary>
    UnknownUnit,

    /// <summary>A fraction of a byte, e.g. "1.5" without a unit.</summary>
    NotWholeBytes,
    TooLarge,
}
