using LvmMetadata.Tests.Support;
using OvirtSpm.LvmMetadata.OnDisk;

namespace LvmMetadata.Tests;

public sealed class CrcTests
{
    [Fact]
    public void The_check_values_are_those_of_lvm2()
    {
        Assert.Equal(0xF597A6CFu, LvmCrc.Compute([]));
        Assert.Equal(0x4991CF02u, LvmCrc.Compute("123456789"u8));
    }

    [Fact]
    public void The_sum_is_that_of_the_bytewise_model_at_every_length()
    {
        var random = new Random(1);
        var data = new byte[5000];
        random.NextBytes(data);
        for (var length = 0; length <= data.Length; length += length < 700 ? 1 : 43)
        {
            Assert.Equal(Lvm2Model.Crc(data.AsSpan(0, length)), LvmCrc.Compute(data.AsSpan(0, length)));
        }
    }
}
