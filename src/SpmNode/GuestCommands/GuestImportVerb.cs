using System.CommandLine;
using OvirtSpm.DataPath.Disks;
using OvirtSpm.Guests.Host;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary><c>spm guest import</c>.</summary>
static class GuestImportVerb
{
    public static Command Create()
    {
        var guest = new Argument<string>("guest") { Description = "name or UUID of a libvirt domain on this host" };
        var (url, json) = (CommonOptions.Url(), CommonOptions.Json());
        var command = new Command("import", "Move the local disks of a libvirt guest, running or stopped, into the pool. The old files "
            + "are kept. If it is interrupted, repeat the command.") { guest, url, json };
        command.SetAction(async (parsed, stop) =>
        {
            await using var node = CommonOptions.NodeAt(parsed, url);
            if (!node.Address.StartsWith(LocalSocket.Scheme, StringComparison.Ordinal) && !ThisHost.IsHere(node.Address))
            {
                throw Refusal.Invalid("a guest is imported through the node of its own host. Run the command there, without --url.");
            }
            var domain = await Virsh.CurrentAsync(parsed.GetValue(guest)!.Trim());
            using var alone = Lock(domain);
            var asJson = parsed.GetValue(json);
            var import = new GuestImport(CommandContext.Create(asJson, stop), node, domain);
            var disks = await TerminalProgress.RunAsync("importing", asJson, import.RunAsync);
            import.Notes.ForEach(note => Console.Error.WriteLine($"spm: {PlainText.Line(note)}"));
            await DefinitionVerbs.TryRegisterAsync(node, $"{domain.Uuid}");
            var lines = disks
                .Select(disk => $"{disk.Target} is now the disk '{disk.Alias}'{(disk.From is { } old ? $"; {old} was kept" : "")}")
                .DefaultIfEmpty($"domain '{domain.Name}' has no local disks to import");
            Output.Print(asJson, new { Guest = domain.Name, Disks = disks }, string.Join('\n', lines.Select(line => PlainText.Line(line))));
        });
        return command.In(DomainScope.Home);
    }

    static FileStream Lock(DomainXml domain)
    {
        try
        {
            return LockFile.Take(Path.Combine(Directory.CreateDirectory("/run/spm").FullName, $"import-{domain.Uuid}.lock"));
        }
        catch (IOException)
        {
            throw Refusal.Conflict($"another command is importing domain '{domain.Name}'. Wait for it to finish.");
        }
    }
}
