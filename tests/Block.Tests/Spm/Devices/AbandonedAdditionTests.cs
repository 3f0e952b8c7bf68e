using OvirtSpm.LvmMetadata.Model;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Block.Tests.Spm.Devices;

public sealed class AbandonedAdditionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_device_is_not_kept_open_under_the_uuid_of_an_interrupted_addition(bool isAddedByAnotherHost)
    {
        var device = new MemoryLun { Path = "/dev/new" };
        using var luns = new LunSet(new MemoryLun(), new ScriptedFinder(device), TimeProvider.System);
        luns.Join(Uuid(1), luns.Open(device.Path));

        luns.Join(Uuid(2), isAddedByAnotherHost ? device.OpenAgain() : luns.Open(device.Path));

        Assert.Equal([Uuid(2)], luns.Seen);
    }

    static LvmUuid Uuid(byte fill) => LvmUuid.FromRandomBytes([.. Enumerable.Repeat(fill, LvmUuid.Length)]);
}
