using System.CommandLine;
using OvirtSpm.Api.Client;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Node.Offline;
using OvirtSpm.Storage.Block.Kernel;
using OvirtSpm.Storage.Block.Offline;
using OvirtSpm.Terminal;

namespace OvirtSpm.Storage.Block.Commands;

/// <summary><c>spm domain resize-device</c>: adds the new space of enlarged LUNs to the domain.</summary>
static class ResizeDeviceVerb
{
    public static Command Create()
    {
        var (lun, url) = (CommonOptions.Lun(), CommonOptions.Url());
        var devices = CommonOptions.Devices(
            "location of the domain's other LUNs, if they are no longer at the path under which they were added");
        var (sectorSize, json) = (CommonOptions.SectorSize(), CommonOptions.Json());
        var command = new Command("resize-device", "Use the new space on LUNs that have grown.")
            { lun, url, devices, sectorSize, json };
        command.SetAction(async (parsed, stop) =>
        {
            IReadOnlyList<ResizeDeviceReply> reply;
            var target = CommonOptions.Target(parsed, lun, url);
            if (target.Lun is { } path)
            {
                DomainAddress.RefuseDirectory(path,
                    "has no devices of its own: grow the file system, and the domain can use the space immediately");
                Failures.AdviseOnConflict("While nodes run, send the command to one of them: use --url instead of --domain.");
                reply = await OfflineResize.RunAsync(
                    () => LunAccess.OpenLun(path, readOnly: false, parsed.GetValue(sectorSize), devices: parsed.GetValue(devices)),
                    CommandPorts.Offline(), stop);
            }
            else
            {
                await using var node = TokenClient.OfUser(target.Url!);
                reply = await node.AskAsync(new ResizeDevicesRequest(), null, stop);
            }
            if (parsed.GetValue(json))
            {
                Output.WriteJson(reply);
                return;
            }
            foreach (var device in reply)
            {
                Console.WriteLine(device.Bytes == device.BeforeBytes
                    ? $"{device.Path} is {SizeText.Format(device.Bytes)}; {await WhyUnchangedAsync(device.Path)}"
                    : $"{device.Path} is {SizeText.Format(device.Bytes)}, "
                        + $"{SizeText.Format(device.Bytes - device.BeforeBytes)} more than before");
            }
        });
        return command;
    }

    static async Task<string> WhyUnchangedAsync(string path) =>
        await LuksDevices.LayerOfAsync(BackingDevice.Of(path).OpenedAs ?? path) is { NeedsResize: true } crypt
            ? crypt.ResizeAdvice : "the LUN has not grown";
}
