using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.Fuzz.Targets;

/// <summary>Lists such as SHA256SUMS.</summary>
sealed class ChecksumTarget : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds() => new[]
    {
        "sha256sum disk other", "sha512sum --tag ./disk other", "sha1sum <disk", "sha256sum -b disk other | iconv -t UTF-16",
        "echo '# BLAKE2B HASH'; b2sum disk; echo '# SHA512 HASH'; sha512sum disk",
    }.Select(list => OutputOf($"echo 1 >disk; echo 2 >other; {list}"));

    public override async Task<bool> AcceptsAsync(byte[] input)
    {
        try
        {
            var found = await Checksum.FindAsync(new MemoryStream(input), "images/disk", default);
            Assert.True(found is null || Convert.FromHexString(found.Hex).Length is 20 or 32 or 64);
            return found is not null;
        }
        catch (Refusal)
        {
            return false;
        }
    }
}
