namespace OvirtSpm.EndToEnd.Libvirt;

/// <summary>A playbook's template, which names only what its author cares about, takes the place of <c>virsh define</c>.</summary>
[Trait("suite", "libvirt")]
public sealed class RegisteredFileTests
{
    const string Chosen = """virsh dumpxml app --inactive | grep -E "<uuid>|machine=|<mac |<address type='pci'" """;

    [Theory]
    [InlineData("q35")]
    [InlineData("pc")]
    public async Task What_libvirt_has_chosen_stays_on_each_host_and_when_the_file_is_registered_again(string machine)
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var (a, b, file) = (pool.A, pool.B, $"{pool.Folder}/app.xml");
        var path = await a.DoAsync("spm disk create app 16M >/dev/null; spm disk info app --print libvirt-path");
        var disk = $"<disk type='file'><driver type='qcow2'/><source file='{path}'/><target dev='vda' bus='virtio'/></disk>";
        Task WriteAsync(string cards) => File.WriteAllTextAsync(file, $"""
            <domain type='qemu'><name>app</name><memory unit='MiB'>32</memory><os><type machine='{machine}'>hvm</type></os>
            <devices>{disk}{cards}<interface type='user'><model type='virtio'/></interface></devices></domain>
            """);
        await WriteAsync("");

        var registered = await a.DoAsync($"spm guest register app --file {file} 2>&1");
        var first = await a.DoAsync($"spm guest start app >/dev/null; virsh destroy app >/dev/null; {Chosen}");

        Assert.DoesNotContain("warning", registered);
        Assert.Equal(registered, await b.DoAsync($"spm guest register app --file {file} 2>&1"));
        Assert.Equal(first, await b.DoAsync($"spm guest start app >/dev/null; virsh destroy app >/dev/null; {Chosen}"));

        var card = await b.DoAsync("""virsh dumpxml app | sed -n "/<interface type='user'/,/<.interface>/p" """);
        await WriteAsync("<interface type='udp'><source address='127.0.0.1' port='1'><local address='127.0.0.1' port='2'/></source>"
            + "<model type='e1000'/></interface><interface type='user'><model type='e1000'/></interface>");
        Assert.Contains(card, await b.DoAsync($"spm guest register app --file {file} >/dev/null; virsh dumpxml app"));
    }
}
