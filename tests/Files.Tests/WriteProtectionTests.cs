using OvirtSpm.Formats.Files;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Files;
using OvirtSpm.Storage.Files.Kernel;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Files.Tests;

public sealed class WriteProtectionTests : IDisposable
{
    readonly DirectoryInfo directory = Directory.CreateTempSubdirectory("spm-protect-");

    public void Dispose() => directory.Delete(recursive: true);

    [Theory]
    [InlineData("test", false)]
    [InlineData("1.0.0", true)]
    public async Task A_snapshot_stays_writable_only_while_a_host_runs_another_build(string otherBuild, bool staysWritable)
    {
        var (clock, lun) = (new ManualClock(), await TestDomain.LunAsync());
        var machine = TestDomain.ThisMachine;
        await clock.JoinAsync(
            await PoolDomain.OpenAsync(lun), new(1, "other", "/1", machine.MachineId, machine.BootId, "http://127.0.0.1:1", otherBuild));
        var member = await clock.JoinAsync(lun.OpenAgain(), 2, "this");
        var snapshot = new FileVolume(new VolumeInfo("volume", Guid.Empty, 0, VolumeTags.Parse([], out _), null, []), ["image"]);
        var path = Path.Combine(directory.FullName, snapshot.Path);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        await File.WriteAllTextAsync(path, "data");
        using var share = new LinuxShare(directory.FullName);
        var protection = new WriteProtection(share, member);

        await protection.SetAsync([snapshot]);
        Assert.Equal(staysWritable, File.GetUnixFileMode(path).HasFlag(UnixFileMode.UserWrite));

        await protection.LiftAsync(snapshot);
        Assert.True(File.GetUnixFileMode(path).HasFlag(UnixFileMode.UserWrite));
    }
}
