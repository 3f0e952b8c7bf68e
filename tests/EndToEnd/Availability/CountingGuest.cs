using System.Globalization;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>A guest that increments a counter on its disk four times a second, and prints a dot for each acknowledged write.</summary>
sealed class CountingGuest(Rack rack, string name)
{
    /// <summary>SeaBIOS in a flash device gives the guest a real NVRAM, without the CPU time that OVMF needs under emulation.</summary>
    public const string SeaBios = "/usr/share/seabios/bios-256k.bin", Ovmf = "/usr/share/OVMF/OVMF_CODE.fd";

    const string BootCode = "31c08ed88ec08ed0bc0070fb" // Sets up the segments and the stack.
        + "b80102bb0080b90200ba8000cd137212" // Reads sector 1.
        + "66ff060080b80103cd137206" // Increments it, and writes it.
        + "b02ebaf803eef4f4f4f4"; // Prints, and waits for four ticks.

    const string Repeat = "ebd8";

    const string RepeatUntilButton = "ba0206b80001ef" // Enables the ACPI power button.
        + "ba0006edf6c40174ca" // Repeats unless it was pressed.
        + "ba0406b80020eff4"; // Powers off.

    public string Name => name;

    public string Disk => $"{name}-disk";

    public string Nvram => $"/var/lib/libvirt/qemu/nvram/{name}_VARS.fd";

    public string Tpm => $"/var/lib/libvirt/swtpm/$(virsh domuuid {name})/tpm2/tpm2-00.permall";

    /// <summary>Defines the guest on the first host.</summary>
    /// <param name="loader">The firmware of a guest with an NVRAM and a TPM; null for a guest with neither.</param>
    /// <param name="then">The next commands; by default, the guest is registered and started.</param>
    public static async Task<CountingGuest> CreateAsync(
        Rack rack, string name = "vm", string? loader = null, string? then = null, bool obeysButton = false)
    {
        var (guest, disk) = (new CountingGuest(rack, name), new byte[8 << 20]);
        Convert.FromHexString(BootCode + (obeysButton ? RepeatUntilButton : Repeat)).CopyTo(disk, 0);
        (disk[510], disk[511]) = (0x55, 0xAA);
        await File.WriteAllBytesAsync($"{rack.Folder}/boot.raw", disk);
        await rack.A.DoAsync($"""
            spm volume import $RACK/boot.raw --format raw --alias {guest.Disk} --domain main
            virsh define /dev/stdin <<END
            <domain type='qemu'><name>{name}</name><memory unit='MiB'>{(loader == Ovmf ? 128 : 32)}</memory><features><acpi/></features>
            <os><type machine='pc'>hvm</type>{(loader is null ? ""
                : $"<loader readonly='yes' type='pflash'>{loader}</loader><nvram template='/usr/share/OVMF/OVMF_VARS.fd'/>")}</os>
            <devices><controller type='usb' model='none'/><serial type='file'><source path='/run/guest/{name}' append='on'/></serial>
            {(loader is null ? "" : "<tpm model='tpm-tis'><backend type='emulator' version='2.0'/></tpm>")}</devices></domain>
            END
            spm guest attach {name} {guest.Disk}
            {then ?? $"spm guest register {name}; virsh start {name}"}
            """);
        await (then is null ? guest.RunsOnAsync(rack.A) : Task.CompletedTask);
        return guest;
    }

    /// <summary>A command that succeeds on another host than the guest's if the pool has this firmware state of <c>vm</c>.</summary>
    public static string PoolHas(string firmware) => $$"""
        {{RackHost.Get}}/definition-steps -X PUT -H 'Content-Type: application/json' -d '{"action":"export","guest":"vm"}' |
            cut -d'"' -f4 | base64 -d | tar -xO nvram tpm/tpm2/tpm2-00.permall | md5sum | grep '{{firmware}}'
        """;

    public long WritesOn(RackHost host) =>
        new FileInfo($"{rack.Folder}/{host.Name}/guest/{name}") is { Exists: true } serial ? serial.Length : 0;

    /// <summary>Waits until the guest has written again on this host.</summary>
    public Task RunsOnAsync(RackHost host)
    {
        var before = WritesOn(host);
        return Rack.UntilAsync($"{name} writes on {host.Name}", () => Task.FromResult(WritesOn(host) > before + 1));
    }

    /// <summary>The checksum of the NVRAM and the TPM.</summary>
    public Task<string> FirmwareAsync(RackHost host) => host.DoAsync($"set -o pipefail; cat {Nvram} {Tpm} | md5sum");

    /// <summary>The same checksum at the guest's last start on a host.</summary>
    public Task<string> InitialFirmwareAsync(RackHost host) => host.DoAsync($"cat /run/guest/{name}.initial");

    /// <summary>Changes the NVRAM's last bytes, and resets the guest, which the TPM counts.</summary>
    public async Task<string> ChangeFirmwareAsync(RackHost host, string text)
    {
        var before = await host.DoAsync(
            $"md5sum <{Tpm}; printf {text} | dd of={Nvram} bs=1 seek=131000 conv=notrunc; virsh -q reset {name}");
        await RunsOnAsync(host);
        Assert.NotEqual(before, await host.DoAsync($"md5sum <{Tpm}"));
        return await FirmwareAsync(host);
    }

    /// <summary>Stops the guest, and asserts that its disk has every acknowledged write.</summary>
    /// <param name="stops">How often the guest was stopped, each time possibly between a write and its dot.</param>
    public async Task VerifyAsync(RackHost host, int stops)
    {
        var counter = await host.DoAsync($"""
            [ ! -e $RACK/cluster ] || crm_attribute -n maintenance-mode -v true
            virsh -q destroy {name}
            spm volume export {Disk} /run/out.raw --format raw --force >&2
            od -An -tu4 -j512 -N4 /run/out.raw
            """);
        var acknowledged = WritesOn(rack.A) + WritesOn(rack.B);
        Assert.InRange(long.Parse(counter, CultureInfo.InvariantCulture), acknowledged, acknowledged + stops + 1);
    }
}
