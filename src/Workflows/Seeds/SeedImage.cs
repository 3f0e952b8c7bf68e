using DiscUtils;
using DiscUtils.Fat;
using DiscUtils.Iso9660;
using DiscUtils.Streams;

namespace OvirtSpm.Workflows.Seeds;

/// <summary>Reads a seed from an ISO 9660 or FAT file system with the label <c>cidata</c>.</summary>
static class SeedImage
{
    /// <summary>Larger disks are not looked at. A raw disk on a LUN may be rounded up to an extent.</summary>
    public const long LargestBytes = 128 << 20;

    /// <param name="image">The start of the disk.</param>
    /// <returns>Null if the image is no seed.</returns>
    public static CloudSeed? TryRead(byte[] image, string medium)
    {
        CloudSeed? labelled = null;
        try
        {
            // The reader of FAT refuses a file system that is longer than its stream.
            using var stream = new SparseMemoryStream();
            stream.Write(image);
            stream.SetLength(LargestBytes);
            using var files = Open(stream);
            if (files is null || !files.VolumeLabel.Trim(' ', '\0').Equals("cidata", StringComparison.OrdinalIgnoreCase))
            {
                return null;
            }
            labelled = new(medium);
            return CloudSeed.Of(medium, name => TextOf(files, name));
        }
        catch (Exception damaged) when (damaged is not OutOfMemoryException)
        {
            // The library throws exceptions of any type at a damaged image, which cloud-init could not mount either.
            return labelled;
        }
    }

    static DiscFileSystem? Open(Stream image)
    {
        if (CDReader.Detect(image))
        {
            return new CDReader(image, joliet: true, hideVersions: true);
        }
        return FatFileSystem.Detect(image) ? new FatFileSystem(image) : null;
    }

    static string TextOf(DiscFileSystem files, string name)
    {
        if (!files.FileExists(name) || files.GetFileLength(name) > DefinitionStep.Peek.MostBytes)
        {
            return "";
        }
        using var reader = new StreamReader(files.OpenFile(name, FileMode.Open, FileAccess.Read));
        return reader.ReadToEnd();
    }
}
