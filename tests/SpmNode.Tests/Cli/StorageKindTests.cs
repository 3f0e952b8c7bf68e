using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Cli;

namespace OvirtSpm.SpmNode.Tests.Cli;

public sealed class StorageKindTests : IDisposable
{
    readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("kinds-");

    [Theory]
    [InlineData("/nonexistent/lun", "LunPlace")]
    [InlineData("wwid:3600", "LunPlace")]
    [InlineData("vg:fast", "ThinPlace")]
    public void An_address_that_is_not_a_directory_is_recognized_by_its_form(string address, string place) =>
        Assert.Equal(place, StorageKinds.Find(address).GetType().Name);

    [Fact]
    public void A_directory_without_a_domain_is_not_taken_for_a_LUN() =>
        Assert.Equal(RefusalCode.NotFound, Assert.Throws<Refusal>(() => StorageKinds.Find(folder.FullName)).Code);

    [Fact]
    public void Local_storage_is_refused_where_a_shared_domain_is_needed() =>
        Assert.Equal(RefusalCode.Unsupported, Assert.Throws<Refusal>(() => StorageKinds.Shared("vg:fast", null)).Code);

    /// Exit code 2 would blame the value.
    [Theory]
    [InlineData("create --kind file --extent-size junk", "")]
    [InlineData("create --kind btrfs --extent-size junk", "")]
    [InlineData("create --kind thin --extent-size junk", "")]
    [InlineData("adopt --pool-size junk", "lun")]
    public async Task An_option_that_does_not_apply_to_the_kind_is_refused_whatever_its_value(string words, string file)
    {
        string[] arguments = ["domain", .. words.Split(' '), "--domain", Path.Combine(folder.FullName, file)];
        Assert.Equal(1, await SpmCommand.RunAsync(arguments, afterSignal: null, CancellationToken.None));
    }

    public void Dispose() => folder.Delete(recursive: true);
}
