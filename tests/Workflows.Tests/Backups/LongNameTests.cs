namespace OvirtSpm.Workflows.Tests.Backups;

public sealed class LongNameTests
{
    [Theory]
    [InlineData('?', 100)]
    [InlineData('x', 240)]
    [InlineData('x', 247)]
    public async Task A_guest_whose_name_fills_a_file_name_is_backed_up_and_found_again(char letter, int length)
    {
        await using var world = await BackupWorld.StartAsync();
        var guest = new ModelGuest(new string(letter, length), Guid.NewGuid());
        guest.Disks["vda"] = (await world.AddGuestAsync("vm", 0)).Disks["vda"];
        world.Guests[0] = guest;

        await world.BackUpAsync(world.Nightly("first"));

        Assert.Equal("copy", (await world.RestoreAsync(guest.Name, "copy")).Name);
    }
}
