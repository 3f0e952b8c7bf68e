namespace OvirtSpm.EndToEnd.Libvirt;

[Trait("suite", "libvirt")]
public sealed class ErrorPolicyTests
{
    const string Hook = "/etc/libvirt/hooks/qemu.d/spm", Stops = "grep -q \" error_policy='stop'\"";

    [Fact]
    public async Task Only_a_cold_start_is_refused_and_the_node_or_the_advised_command_corrects_the_XML()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var (a, b, lax) = (pool.A, pool.B, $"{pool.Folder}/lax.xml");
        await a.DoAsync($"""
            spm disk create db 16M
            {IdleGuest.Install} --name vm --disk $(spm disk info db --print virt-install),bus=virtio --print-xml >{lax}
            sed -i 's/ error_policy="stop"//' {lax}
            """);

        var refusal = (await a.TypeAsync($"virsh create {lax} 2>&1")).Output;
        Assert.Contains("lacks error_policy='stop'", refusal);
        var advice = refusal[refusal.IndexOf("virt-xml", StringComparison.Ordinal)..].Split('\n')[0];
        await a.DoAsync($"{advice.Replace("NEW-FILE", "/run/mended.xml").Replace("FILE", lax)}; virsh create /run/mended.xml");

        // This hook hides the missing policy from the node, so that the guest starts as under version 1.4.0.
        await a.DoAsync($$"""
            virsh destroy vm; cp -p {{Hook}} /run/hook
            printf '%s\n' '#!/bin/sh' 'sed "s/<driver /&error_policy=\"stop\" /" | sh /run/hook "$@"' >{{Hook}}
            virsh create {{lax}}; cp -p /run/hook {{Hook}}; virsh define {{lax}}
            """);
        await a.UntilAsync("the definition is corrected", $"virsh dumpxml vm --inactive | {Stops}");
        await a.UntilAsync("health names the guest", "spm health | tr -s ' \\n' ' ' | grep \"guest 'vm' runs without error_policy\"");
        await a.UntilAsync("the run is marked", "virsh dumpxml vm | grep -q :run:");

        await a.DoAsync("virsh snapshot-create-as vm monday; virsh snapshot-revert vm monday --force; virsh snapshot-delete vm monday");
        await a.DoAsync(pool.Migrate(b));
        await b.RefusedAsync($"virsh dumpxml vm | {Stops}");
        await b.UntilAsync("the node watches the guest", "spm guest list | grep -q running");
        await b.DoAsync($"virsh save vm /run/guest/saved; virsh restore /run/guest/saved; virsh dumpxml vm | {Stops}");
    }

    [Fact]
    public async Task A_registered_guest_starts_at_boot_although_its_definition_lacked_the_policy()
    {
        await using var pool = await LibvirtPool.StartAsync("file");
        var a = pool.A;
        await a.DoAsync($"""
            spm disk create db 16M; {IdleGuest.Install} --name vm --disk $(spm disk info db --print virt-install),bus=virtio
            virsh destroy vm; spm guest register vm; virsh autostart vm
            """);
        await a.KillAsync("libvirtd", "TERM");
        await a.DoAsync("rm -rf /run/libvirt; sed -i \"s/ error_policy='stop'//\" /etc/libvirt/qemu/vm.xml");

        await a.StartLibvirtAsync();

        await a.WatchesAsync();
        await a.DoAsync($"virsh dumpxml vm | {Stops}");
    }
}
