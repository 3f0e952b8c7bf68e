using OvirtSpm.Workflows.Backups;

namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class BackupListingTests : IDisposable
{
    readonly string root = Directory.CreateTempSubdirectory("spm-listing-").FullName;

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Theory]
    [InlineData("its time has changed", true)]
    [InlineData("it was read within a tick of its time", true)]
    [InlineData("this command has changed it", true)]
    [InlineData("nothing shows a change", false)]
    public void A_folder_is_read_again_only_if_it_may_have_changed(string state, bool expected)
    {
        var (clock, folder) = (new ManualClock(), Directory.CreateDirectory($"{root}/monday").FullName);
        var listing = new BackupListing(root, clock);
        Directory.SetLastWriteTimeUtc(folder, DateTime.UnixEpoch);
        listing.Read();
        clock.Pass(TimeSpan.FromSeconds(state == "it was read within a tick of its time" ? 1 : 3));
        listing.Read();

        File.WriteAllText($"{folder}/new", "");
        Directory.SetLastWriteTimeUtc(folder, DateTime.UnixEpoch.AddSeconds(state == "its time has changed" ? 1 : 0));
        if (state == "this command has changed it")
        {
            listing.Forget(folder);
        }

        Assert.Equal(expected, listing.Files().Contains($"{folder}/new"));
    }
}
