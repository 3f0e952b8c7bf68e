using System.CommandLine;
using OvirtSpm.SpmNode.Composition;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.SpmNode.GuestCommands;
using OvirtSpm.SpmNode.Setup;
using OvirtSpm.Tools.Commands;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>The port to the commands that only the <see cref="FullProgram"/> has, because they do more than talk to a node.</summary>
static class FullCommands
{
    /// <param name="name">The command's full name without <c>spm</c>.</param>
    /// <returns>In the native program, a command without an action, for which <see cref="SpmCommand"/> starts the full one.</returns>
    public static Command Create(string name) =>
        FullProgram.IsLinked ? CreateLinked(name) : new Command(name.Split(' ')[^1]).In(DomainScope.None);

    static Command CreateLinked(string name) => name switch
    {
        "backup" => BackupDirectoryVerbs.Create(),
        "bench" => BenchVerbs.Create(),
        "demo" => DemoVerb.Create().In(DomainScope.None),
        "doctor" => DoctorVerb.Create(),
        "domain adopt" => AdoptVerbs.Adopt(),
        "domain attach" => AttachVerb.Create(),
        "domain create" => DomainCreateVerb.Create(CommonOptions.Json()),
        "domain detach" => DetachVerb.Create(),
        "domain release" => AdoptVerbs.Release(),
        "domain remove" => DomainVerbs.Remove(),
        "domain resize-device" or "domain trim" => StorageKinds.Command(name).In(DomainScope.Home),
        "domain repair" or "host setup" or "metadata" => StorageKinds.Command(name).In(DomainScope.Storage),
        "gateway" => GatewayHost.Create(),
        "guest import" => GuestImportVerb.Create(),
        "guest restore" => GuestRestoreVerb.Create(),
        "image" => ImageVerbs.Create(),
        "init" => InitVerbs.Init(),
        "join" => InitVerbs.Join(),
        "lease hold" => LeaseVerbs.Hold(),
        "lease release" => LeaseVerbs.Release(),
        "lease repair" => LeaseVerbs.Repair(),
        "libvirt setup" => LibvirtVerbs.Setup(),
        "manual" => ManualVerb.Create(),
        "node" => NodeCommands.CreateNode(),
        "ovirt" => OvirtVerbs.Create(),
        "template serve" => StorageKinds.Command(name),
        "volume backup" => BackupVerbs.Backup(),
        "volume move" => MoveVerb.Create(),
        "volume restore" => BackupVerbs.Restore(),
        _ => throw new ArgumentException($"there is no command '{name}'", nameof(name)),
    };
}
