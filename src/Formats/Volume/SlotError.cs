namespace OvirtSpm.Formats.Volume;

/// <summary>Why a slot's text cannot be parsed or written.</summary>
public enum SlotError
{
    None,

    /// <summary>Fewer than 512 bytes were given.</summary>
    WrongLength,

    /// <summary>The text is all zeros: never written, or wiped.</summary>
    Empty,

    /// <summary>The mark that oVirt leaves in some slots of deleted volumes.</summary>
    Cleared,

    /// <summary>No line <c>EOF</c>: torn, or something else altogether.</summary>
    NoEnd,

    /// <summary>A line is not UTF-8, has control characters, or is not of the form KEY=VALUE.</summary>
    NotText,

    MissingKey,

    /// <summary>A key appears twice with different values.</summary>
    DuplicateKey,

    /// <summary>A value is malformed, unknown or out of range.</summary>
    BadValue,

    /// <summary>The text would be longer than 512 bytes. Shorten the description.</summary>
    TextTooLong,

    /// <summary>The description is longer than 210 characters, or has a line break or blanks at its ends.</summary>
    BadDescription,
}
