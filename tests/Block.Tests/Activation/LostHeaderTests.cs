using OvirtSpm.Contracts;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Spm;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Activation;

/// A guest that was given the volume instead of the disk in it has written over the header of its image.
public sealed class LostHeaderTests
{
    [Fact]
    public async Task An_image_without_a_header_is_found_by_the_check_and_given_to_no_guest()
    {
        var term = await TestDomain.LeadAsync(await TestDomain.LunAsync());
        var volume = await term.CreateAsync();
        var place = VolumeExtension.Segments(term.Term.Volumes.Group, term.Term.Volumes.Group.Find($"{volume}")!)[0].PvOffsetBytes;
        var host = await TestHost.JoinAsync(term.Lun.OpenAgain(), 2);
        var chains = host.Volumes().Chains;

        Assert.Empty(await FaultsAsync());
        await chains.ActivateAsync("disk", readOnly: false);

        term.Lun.Poke(place, new byte[512]);
        Assert.Contains($"{volume}: its qcow2 header has been overwritten", Assert.Single(await FaultsAsync()), StringComparison.Ordinal);
        // Also where it is active from before: that is how the guest came to it.
        var refusal = await Assert.ThrowsAsync<Refusal>(() => chains.ActivateAsync("disk", readOnly: false));
        Assert.Contains("cannot be used: its qcow2 header has been overwritten", refusal.Message, StringComparison.Ordinal);
        await chains.DeactivateAsync(volume, slot: null);
        await Assert.ThrowsAsync<Refusal>(() => chains.ActivateAsync("disk", readOnly: true));
        Assert.True((await host.Maps.ReadOwnAsync()).IsIdle);

        async Task<IEnumerable<string>> FaultsAsync() =>
            (await DomainCheck.RunAsync(term.Lun.OpenAgain())).Findings.Where(finding => finding is { Ok: false, Place: "volume" }).Select(finding => finding.Text);
    }
}
