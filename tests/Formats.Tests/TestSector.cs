using OvirtSpm.Formats.SpmVolume;

namespace OvirtSpm.Formats.Tests;

/// <summary>Sectors of the volume <c>spm</c>, whole and changed.</summary>
internal static class TestSector
{
    public delegate void FormatSector(Span<byte> sector);

    public static byte[] Of(FormatSector format, int size)
    {
        var bytes = new byte[size];
        format(bytes);
        return bytes;
    }

    /// <summary>Somebody wrote another value there, and a checksum that fits it.</summary>
    public static byte[] Resealed(byte[] sector, Action<byte[]> change)
    {
        change(sector);
        SectorSeal.Close(sector);
        return sector;
    }
}
