using System.CommandLine;
using OvirtSpm.Node.Kinds;
using OvirtSpm.Storage.Local.Hosting;

namespace OvirtSpm.Storage.LvmThin;

/// <summary>Domains of LVM thin volumes on local storage.</summary>
sealed class LvmThinKind : IStorageKind
{
    public string Name => LocalDomain.Thin;

    public string Summary => "local storage, as LVM thin volumes";

    public DomainPlace? Find(DomainAddress address) => GroupOf(address) is { } group ? new ThinPlace(group) : null;

    public Command? CreateCommand(string name) => name == "template serve" ? Serve() : null;

    public async Task<DomainReply> CreateAsync(DomainAddress address, NewDomain wanted)
    {
        var settings = LocalPlace.SettingsOf(wanted, Name, "--sector-size", "--homes");
        var group = GroupOf(address)
            ?? throw Refusal.Invalid(
                $"--kind thin creates a volume group: specify its name, as in --domain vg:fast --device {address.Given}.");
        if (address.Devices is not [var device])
        {
            throw Refusal.Invalid($"specify exactly one --device, which becomes the volume group {group}; 'vgextend' adds more. "
                + $"To create a domain in an existing group, run 'spm domain adopt --domain {Shell.Word(address.Given)}'.");
        }
        await ThinDomain.CreateAsync(group, new ThinDomain.Options(wanted.Uuid, settings, device, wanted.Wipe));
        return await new ThinPlace(group).Open().AskAsync(new GetDomainRequest());
    }

    static string? GroupOf(DomainAddress address) =>
        address.Given.StartsWith(ThinPlace.Prefix, StringComparison.Ordinal) ? address.Given[ThinPlace.Prefix.Length..] : null;

    /// <summary>The hidden command that runs a template's cache process. It is started automatically for linked volumes.</summary>
    static Command Serve()
    {
        var order = new Argument<string>("order") { Description = "a file that specifies the template and its location" };
        var command = new Command("serve", "Serve a template to the volumes on this host that are linked to it.") { order };
        command.Hidden = true;
        command.SetAction(async (parsed, stop) =>
        {
            await TemplateServing.ServeAsync(parsed.GetValue(order)!, () => Console.WriteLine("serving"), stop);
        });
        return command;
    }
}
