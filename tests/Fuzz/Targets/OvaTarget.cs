using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.Fuzz.Targets;

/// <summary>The tar archive, the descriptor and the manifest of an OVA.</summary>
sealed class OvaTarget : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds() =>
    [
        Archive("ustar", "", "echo data >disk"),
        Archive("pax", "compression='gzip'", "echo data | gzip >disk"),
        Archive("gnu", "chunkSize='4' size='8'", "echo one >disk.000000000; echo two >disk.000000001"),
    ];

    public override async Task<bool> AcceptsAsync(byte[] input)
    {
        var (archive, extracted) = ($"{Scratch}/vm.ova", $"{Scratch}/extracted");
        Save(archive, input);
        File.Delete(extracted);
        try
        {
            await new OvaArchive(archive, archive, wanted: null, new Progress<double>(), default) { Warn = _ => { } }
                .ExtractAsync(extracted, 1 << 20);
            return true;
        }
        catch (Refusal)
        {
            return false;
        }
    }

    /// <summary>Corrects the checksums of the tar headers, so that mutations of their fields are reached.</summary>
    static void Save(string path, byte[] archive)
    {
        for (var block = archive.AsSpan(); block.Length >= 512; block = block[512..])
        {
            if (block[257..].StartsWith("ustar"u8))
            {
                block[148..156].Fill((byte)' ');
                Encoding.ASCII.GetBytes(Convert.ToString(block[..512].ToArray().Sum(value => value), 8).PadLeft(6, '0'), block[148..]);
            }
        }
        File.WriteAllBytes(path, archive);
    }

    byte[] Archive(string format, string attributes, string createDisk) => OutputOf($"""
        rm -f disk*; {createDisk}; sha256sum --tag disk* >vm.mf
        echo "<Envelope><File id='f' href='disk' {attributes}/><Disk fileRef='f' format='vmdk' volume-format='RAW'/></Envelope>" >vm.ovf
        tar -c -b 1 --format {format} vm.ovf vm.mf disk*
        """);
}
