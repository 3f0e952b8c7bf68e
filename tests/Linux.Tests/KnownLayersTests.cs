using OvirtSpm.Linux.Maps;

namespace OvirtSpm.Linux.Tests;

public sealed class KnownLayersTests
{
    [Fact]
    public void The_kernels_maps_are_listed_once_for_any_number_of_volumes()
    {
        var (layers, lists) = (new KnownLayers(), 0);
        IReadOnlyList<string> List()
        {
            lists++;
            return ["LVM-a", "LVM-a-spm", "LVM-a-spmhold1", "LVM-ab-spm", "mpath-1"];
        }

        Assert.Equal(["LVM-a-spm", "LVM-a-spmhold1"], layers.Of("LVM-a", List));
        layers.Add("LVM-a-spmgate2");
        layers.Remove("LVM-a-spmhold1");

        Assert.Equal(["LVM-a-spm", "LVM-a-spmgate2"], layers.Of("LVM-a", List));
        Assert.Equal(["LVM-ab-spm"], layers.Of("LVM-ab", List));
        Assert.Empty(layers.Of("LVM-c", List));
        Assert.Equal(1, lists);
    }
}
