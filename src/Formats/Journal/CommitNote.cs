namespace OvirtSpm.Formats.Journal;

/// <summary>R6b, R24: identifies the metadata text of the commit that a journal block belongs to.</summary>
/// <param name="SizeBytes">The size of the text, including its terminating NUL.</param>
/// <param name="Checksum">The text's checksum, as in the metadata area header.</param>
/// <param name="FirstPlace">The text's offset in the first metadata area in use.</param>
/// <param name="SecondPlace">The text's offset in the second metadata area in use.</param>
public readonly record struct CommitNote(uint Seqno, int SizeBytes, uint Checksum, long FirstPlace, long SecondPlace);
