using OvirtSpm.Storage.Block.Setup;

namespace OvirtSpm.Block.Tests.Setup;

public sealed class LunTransportTests : IDisposable
{
    readonly string sysfs = Directory.CreateTempSubdirectory("spm-sysfs-").FullName;

    public void Dispose() => Directory.Delete(sysfs, recursive: true);

    [Theory]
    [InlineData(true, "fc", "fc")]
    [InlineData(true, "sas", "sas")]
    [InlineData(false, "fc", "iscsi")]
    [InlineData(false, "fc", "qedf")]
    [InlineData(false, "converged", "converged")]
    [InlineData(false, "ethernet", "ethernet")]
    public void R64_networks_are_separate_only_if_every_path_is_Fibre_Channel_or_SAS(bool isSeparate, params string[] paths)
    {
        foreach (var (number, kind) in paths.Index())
        {
            var via = kind switch { "sas" => "port-0:0/end_device-0:0", "iscsi" => "session1", _ => "rport-0:0-1" };
            var device = Directory.CreateDirectory($"{sysfs}/devices/pci0/host{number}/{via}/target0/block/sd{number}");
            Write($"class/block/dm-0/slaves/sd{number}", "");
            Directory.CreateSymbolicLink($"{sysfs}/class/block/sd{number}", device.FullName);
            Write($"class/scsi_host/host{number}/proc_name", kind == "qedf" ? kind : "lpfc");
            Write($"class/scsi_host/host{number}/protocol", kind == "converged" ? "fcoe" : "fc");
            Write($"class/fc_host/host{number}/speed", kind == "ethernet" ? "10 Gbit" : "16 Gbit");
        }

        Assert.Equal(isSeparate, new LunTransport(sysfs).IsSeparate($"{sysfs}/class/block/dm-0"));
    }

    [Fact]
    public void R64_a_file_has_no_separate_networks() => Assert.False(new LunTransport(sysfs).IsSeparate($"{sysfs}/class/block/none"));

    void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName($"{sysfs}/{file}")!);
        File.WriteAllText($"{sysfs}/{file}", $"{text}\n");
    }
}
