using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Api.Tests;

public sealed class ZeroRunsTests
{
    [Theory]
    [InlineData("", 0, "")]
    [InlineData("000000", 0, "zero 0+6")]
    [InlineData("0001100000001", 0, "data 0+8, zero 8+4, data 12+1")]
    [InlineData("1000001", 3, "data 3+1, zero 4+4, data 8+2")]
    [InlineData("001", 8589934594, "zero 8589934594+2, data 8589934596+1")]
    public void Runs_cover_the_buffer_and_change_only_at_the_disks_block_boundaries(string digits, long offsetBytes, string expected)
    {
        var buffer = digits.Select(digit => (byte)(digit - '0')).ToArray();
        var runs = ZeroRuns.Split(buffer, offsetBytes, blockBytes: 4).ToList();
        Assert.Equal(
            expected, string.Join(", ", runs.Select(run => $"{(run.IsZero ? "zero" : "data")} {run.OffsetBytes}+{run.Bytes.Length}")));
        Assert.Equal(buffer, runs.SelectMany(run => run.Bytes.ToArray()));
    }
}
