using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Host;
using OvirtSpm.Guests.Libvirt;

namespace OvirtSpm.Guests.Tests;

public sealed class GuestSocketsTests : IDisposable
{
    const int Process = 77;
    const string Shop = "11111111-2222-4333-8444-555555555555", Other = "66666666-2222-4333-8444-555555555555";

    readonly string root = Directory.CreateTempSubdirectory("spm-sockets-").FullName;

    public GuestSocketsTests()
    {
        static string Source(string socket) => $"<source protocol='nbd'><host transport='unix' socket='{socket}'/></source>";
        Directory.CreateDirectory($"{root}/pool");
        Run("shop,1", Shop, $"{Source(SocketOf("top"))}<backingStore>{Source(SocketOf("base"))}</backingStore>"
            + $"<mirror>{Source(SocketOf("copy"))}</mirror>");
        Run("other", Other, Source(SocketOf("base")));
    }

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void G11_a_guest_connects_only_to_the_sockets_that_its_XML_names(bool isConfined)
    {
        Start("shop,,1", Shop, isConfined ? Shop : null);
        Assert.Equal([true, true, true, false], Accepted("top", "base", "copy", "unused"));

        Start("other", Other, isConfined ? Other : null);
        Assert.Equal([false, true, false, false], Accepted("top", "base", "copy", "unused"));
    }

    [Theory]
    [InlineData("shop,,1", Shop)]
    [InlineData("unknown", Other)]
    [InlineData("../../../forged", Other)]
    public void A_confined_guest_gains_nothing_by_rewriting_its_arguments(string name, string uuid)
    {
        Run("../../../forged", Other, $"<source file='{SocketOf("top")}'/>");
        Start(name, uuid, profile: Other);

        Assert.Equal([false], Accepted("top"));
    }

    [Fact]
    public void A_grant_admits_one_guest_while_it_and_its_node_last()
    {
        using (var grants = new SocketGrants(Guid.Parse(Other)))
        {
            grants.Add(new DiskLayer(Guid.NewGuid(), SocketOf("new"), IsDevice: false, IsRaw: false, ReadOnly: false));
            Start("shop,,1", Shop, Shop);
            Assert.Equal([false], Accepted("new"));
            Start("other", Other, Other);
            Assert.Equal([true], Accepted("new"));
        }
        Assert.Equal([false], Accepted("new"));

        File.WriteAllText($"{SocketOf("new")}.{Other}.grant", $"{Environment.ProcessId} 1");
        Assert.Equal([false], Accepted("new"));
    }

    [Fact]
    public void A_program_that_libvirt_has_not_started_connects_unless_it_has_exited()
    {
        Assert.Equal([false], Accepted("top"));

        Start("other", $"{Guid.Empty}", profile: null);

        Assert.Equal([true], Accepted("top"));
    }

    string SocketOf(string volume) => $"{root}/pool/{volume}.sock";

    List<bool> Accepted(params string[] volumes) => [.. volumes.Select(one => new GuestSockets(root).Accepts(SocketOf(one), Process))];

    void Run(string name, string uuid, string disk) => ScriptedLibvirt.Write($"{root}/run/libvirt/qemu/{name}.xml",
        $"<domstatus><domain id='1'><name>{name}</name><uuid>{uuid}</uuid><devices><disk>{disk}</disk></devices></domain></domstatus>");

    void Start(string name, string uuid, string? profile)
    {
        ScriptedLibvirt.Write($"{root}/proc/{Process}/cmdline", $"qemu\0-name\0guest={name},debug-threads=on\0-uuid\0{uuid}\0");
        ScriptedLibvirt.Write($"{root}/proc/{Process}/attr/current", profile is null ? "unconfined\n" : $"libvirt-{profile} (enforce)\n");
    }
}
