using System.Reflection;
using System.Text.RegularExpressions;
using ArchUnitNET.Loader;

namespace OvirtSpm.SpmNode.Tests;

/// The rules that keep the safety argument readable: who may know whom, and what may not stand in the sources.
public partial class ArchitectureTests
{
    static readonly string[] Libraries = ["Leases", "LvmMetadata", "Formats", "Monitor"];

    static readonly string[] Kinds = ["Storage/Block", "Storage/Files", "Storage/Btrfs", "Storage/LvmThin"];

    /// From the bottom up: a project refers only to projects in the levels before its own.
    static readonly string[][] Projects =
    [
        Libraries, ["Contracts"], ["Coordination"], ["VolumeOps"], ["Health"], ["DataPath", "Api"], ["Linux"], ["Qemu", "Guests"],
        ["Node"], ["Terminal", "Workflows", "Storage/Local"], Kinds, ["Tools"], ["SpmNode"],
    ];

    /// Each of these is one protocol, state machine or interface, whose parts share their state.
    static readonly string[] LongClasses =
    [
        "ResourceLease", "SpmRole", "VolumeGroupDraft", "GuestWatch", "LeaseKeeper", "VolumeExport", "NodeClient", "TailedVolume",
    ];

    static readonly string Root = Clone.Root;

    /// The adapters, the wiring that connects them to the ports, and the commands that work without a node.
    static readonly string[] MayNameLinux =
    [
        "src/Linux/", "src/Node/Startup/", "src/Node/Setup/", "src/Node/Offline/CommandPorts.cs", "src/SpmNode/", "src/Tools/",
        "src/Storage/Block/Activation/Mapped/", "src/Storage/Block/Hosting/", "src/Storage/Block/Kernel/", "src/Storage/Block/Setup/",
        "src/Storage/Files/DirectoryKind.cs", "src/Storage/Files/Hosting/", "src/Storage/Files/Kernel/", "src/Storage/Local/Hosting/",
        "src/Storage/Local/Kernel/", "src/Storage/Btrfs/", "src/Storage/LvmThin/",
        "src/Workflows/Backups/", "src/Workflows/Imports/", "src/Workflows/Ovirt/", "src/Qemu/",
    ];

    /// The messages between hosts and the event log; everything else reaches them through a port.
    static readonly string[] MayNameAkka = ["src/Node/Startup/", "src/Node/Events/", "src/Node/Mesh/"];

    /// What the simulation runs without the protection of src/BannedSymbols.txt.
    static readonly string[] SimulatedFolders =
    [
        "src/Node/Roles/", "src/Node/Hosting/HostNode.cs", "src/Guests/Watches/GuestService.cs", "src/Guests/Watches/GuestPauses.cs",
        "src/Guests/Watches/GrowthRefusals.cs", "src/Guests/Watches/ResumeBehaviors.cs", "src/Guests/Watches/WaitingGuests.cs",
        "src/DataPath/VolumeLease.cs",
        "src/Node/Hosting/LeaderState.cs", "src/Storage/Block/Activation/Volume", "src/Storage/Block/Activation/ExclusiveLeases.cs",
        "src/Storage/Block/Activation/ActiveVolumes.cs", "src/Storage/Block/Activation/SegmentLoader.cs",
        "src/Storage/Block/Hosting/VolumeGrowth.cs", "src/Storage/Block/Hosting/StorageProbe.cs", "src/Storage/Files/Hosting/FileProbe.cs",
        "src/Storage/Local/Hosting/LocalProbe.cs",
    ];

    [Fact]
    public void A_project_refers_only_to_projects_below_it()
    {
        var below = new HashSet<string>();
        foreach (var level in Projects)
        {
            foreach (var name in level.Select(project => project.Replace('/', '.')))
            {
                var file = File.ReadAllText(Path.Combine(Root, "src", name.Replace('.', '/'), name + ".csproj"));
                var references = ProjectReference().Matches(file).Select(reference => reference.Groups[1].Value).ToList();
                Assert.Equal(file.Split("<ProjectReference").Length - 1, references.Count);
                Assert.Empty(references.Except(below));
            }
            below.UnionWith(level.Select(project => project.Replace('/', '.')));
        }
        var found = Directory.EnumerateFiles(Path.Combine(Root, "src"), "*.csproj", SearchOption.AllDirectories);
        Assert.Equal(below.Order(), found.Select(path => Path.GetFileNameWithoutExtension(path)).Order());
    }

    [Fact]
    public void No_project_has_more_than_15_percent_of_the_source()
    {
        var lines = Projects.SelectMany(level => level)
            .ToDictionary(project => project, project => SourceFiles($"src/{project}").Sum(file => file.Lines.Count));
        AssertNone(lines.Where(one => one.Value > 0.15 * lines.Values.Sum()).Select(one => $"{one}"), "Split it by subject.");
    }

    /// The demo and the benchmarks measure particular kinds, as tests do.
    [Fact]
    public void No_kind_of_storage_is_named_outside_its_project_and_the_list()
    {
        var naming = Except(SourceFiles("src"), ["src/Storage/", "src/Tools/"])
            .Where(file => file.Lines.Any(line => NamesKind().IsMatch(line.Text)));
        Assert.Equal(["src/SpmNode/StorageKinds.cs"], naming.Select(file => file.Path));
        // A using in the project file would hide them from the search.
        Assert.DoesNotMatch(NamesKind(), File.ReadAllText(Path.Combine(Root, "src/SpmNode/SpmNode.csproj")));
    }

    /// <param name="folders">From the bottom up.</param>
    [Theory]
    [InlineData("Api", "Web Http Client Tasks Channels")]
    [InlineData("Guests",
        "References Records Watches Host Live Attachments Store Saves Runs Definitions Restarts Migrations Control Requests Libvirt")]
    [InlineData("Node", "Events Roles Mesh Auth Hosting Metrics")]
    [InlineData("Tools", "Demo Bench Commands")]
    [InlineData("Workflows", "Context Domains Disks Backups Hosts Seeds WholeGuests Imports Ovirt")]
    // The node and the gateway run the first three, so they cannot use a command or its routing.
    [InlineData("SpmNode", "Settings Gateway Composition Domains Manual Setup GuestCommands Cli")]
    public void A_folder_uses_only_folders_below_it(string project, string folders)
    {
        var order = folders.Split(' ');
        var used = new ArchLoader().LoadAssemblies(Assembly.Load(project == "SpmNode" ? "spm" : project)).Build().Types
            .SelectMany(type => type.Dependencies.Select(dependency => (From: type.FullName, To: dependency.Target.FullName)))
            .Where(use => Level(use.From) >= 0 && Level(use.From) != Level(use.To))
            .Where(use => !use.To.StartsWith("OvirtSpm.SpmNode.StorageKinds", StringComparison.Ordinal))
            .Where(use => use.To.StartsWith($"OvirtSpm.{project}.", StringComparison.Ordinal)).ToList();
        Assert.All(order[1..], folder => Assert.NotEmpty(SourceFiles($"src/{project}/{folder}")));
        Assert.NotEmpty(used);
        // Folders that are not listed are above all that are.
        AssertNone(used.Where(use => Level(use.To) < 0 || Level(use.To) > Level(use.From)).Select(use => $"{use}").Distinct(),
            "Move what both need to the lower one, or let the lower one declare an interface.");

        int Level(string type) => Array.FindIndex(order, one => type.StartsWith($"OvirtSpm.{project}.{one}.", StringComparison.Ordinal));
    }

    [Fact]
    public void A_workflow_gets_its_user_and_its_output_from_its_context() => AssertNone(
        SourceFiles("src/Workflows").SelectMany(file => file.Lines.Where(line => BypassesTheContext().IsMatch(line.Text))
            .Select(line => $"{file.Path}:{line.Number}: {line.Text.Trim()}")),
        "Use WorkflowContext.");

    [Fact]
    public void Only_the_references_of_guests_spell_their_labels() => AssertNone(
        Except(SourceFiles("src"), ["src/Guests/References/"])
            .SelectMany(file => file.Lines.Where(line => SpellsLabel().IsMatch(line.Text)).Select(line => $"{file.Path}:{line.Number}")),
        "Ask DiskReference, or let a class beside it write the label.");

    [Fact]
    public void Only_the_adapters_of_a_node_run_virsh() => AssertNone(
        Except(SourceFiles("src/Guests"), ["src/Guests/Host/Virsh", "src/Guests/Restarts/Virsh", "src/Guests/Live/VirshControl.cs"])
            .Where(file => file.Lines.Any(line => line.Text.Contains("Virsh.", StringComparison.Ordinal))).Select(file => file.Path),
        "Use ILibvirtDomains, so that the default tier can test it.");

    [Fact]
    public void Namespaces_follow_the_folders() =>
        AssertNone(SourceFiles("src").Where(file => file.Path != "src/SpmNode/Program.cs")
            .Where(file => file.Lines.All(line => line.Text != $"namespace OvirtSpm.{Path.GetDirectoryName(file.Path)![4..].Replace('/', '.')};")).Select(file => file.Path),
            "A namespace is OvirtSpm, the project, its folders.");

    [Fact]
    public void The_four_libraries_do_not_know_each_other_or_the_node()
    {
        foreach (var library in Libraries)
        {
            var referenced = Assembly.Load(library).GetReferencedAssemblies().Select(name => name.Name!).ToArray();
            Assert.DoesNotContain(referenced, name => Projects.Any(level => level.Contains(name!.Replace('.', '/'))) || name == "spm");

            // An unused reference is dropped by the compiler, so the project file is read, too.
            var project = File.ReadAllText(Path.Combine(Root, "src", library, library + ".csproj"));
            Assert.DoesNotContain("ProjectReference", project);
            Assert.Contains("<Simulated>true</Simulated>", project);
        }
    }

    [Fact]
    public void The_four_libraries_use_the_base_class_library_and_logging_abstractions_only()
    {
        foreach (var library in Libraries)
        {
            var referenced = Assembly.Load(library).GetReferencedAssemblies().Select(name => name.Name!);
            Assert.DoesNotContain(referenced, name =>
                name is not ("System.Runtime" or "netstandard" or "mscorlib" or "Microsoft.Extensions.Logging.Abstractions")
                && (!name.StartsWith("System.") || Forbidden().IsMatch(name)));
        }
    }

    [Fact]
    public void Only_adapters_their_wiring_and_commands_mention_Linux() =>
        AssertNone(Except(SourceFiles("src"), MayNameLinux)
            .SelectMany(file => file.Lines.Where(line => NamesLinux().IsMatch(line.Text)).Select(line => $"{file.Path}:{line.Number}: {line.Text.Trim()}")),
            "The operating system is reached through a port; NodeComposition.cs joins the two.");

    [Fact]
    public void No_project_file_hides_a_use_of_Linux_or_Akka() => AssertNone(
        Directory.EnumerateFiles(Path.Combine(Root, "src"), "*.csproj", SearchOption.AllDirectories).Where(path => File.ReadLines(path)
            .Any(line => line.Contains("<Using") && (NamesLinux().IsMatch(line) || line.Contains("Akka")))),
        "Put the using directive into the files that need it.");
    [Fact]
    public void Only_the_mesh_the_history_and_the_composition_mention_Akka() =>
        AssertNone(Except(SourceFiles("src"), MayNameAkka)
            .SelectMany(file => file.Lines.Where(line => NamesAkka().IsMatch(line.Text)).Select(line => $"{file.Path}:{line.Number}: {line.Text.Trim()}")),
            "Actors are a way to do something, not what the node is made of: ask through a port.");

    /// The simulation runs these folders on one thread and one virtual clock; the libraries have the compiler to see to it.
    [Fact]
    public void What_the_simulation_runs_of_the_node_stays_on_its_scheduler() =>
        AssertNone(SimulatedFolders.SelectMany(folder => In(SourceFiles("src"), folder))
            .SelectMany(file => file.Lines.Where(line => LeavesTheScheduler().IsMatch(line.Text)).Select(line => $"{file.Path}:{line.Number}: {line.Text.Trim()}")),
            "src/BannedSymbols.txt names what to use instead.");

    [Fact]
    public void Nothing_in_src_refers_to_the_tests() =>
        AssertNone(SourceFiles("src")
            .SelectMany(file => file.Lines.Where(line => NamesTests().IsMatch(line.Text)).Select(line => $"{file.Path}:{line.Number}: {line.Text.Trim()}")),
            "The product must not know how it is tested.");

    [Fact]
    public void Nothing_in_src_is_left_for_later() =>
        AssertNone(SourceFiles("src")
            .SelectMany(file => file.Lines.Where(line => LeftForLater().IsMatch(line.Text)).Select(line => $"{file.Path}:{line.Number}: {line.Text.Trim()}")),
            "Finish it, refuse it with a message, or leave it out.");

    /// The files NAME.cs and NAME.PART.cs are one class, whose lines count from the namespace on.
    [Fact]
    public void Only_the_listed_classes_in_src_are_longer_than_400_lines()
    {
        static int LengthOf(SourceFile file) =>
            file.Lines.SkipWhile(line => !line.Text.StartsWith("namespace ", StringComparison.Ordinal)).Count();

        var longer = SourceFiles("src").GroupBy(file => file.Path.Split('.')[0]).Where(parts => parts.Sum(LengthOf) > 400)
            .Select(parts => Path.GetFileName(parts.Key)).ToList();

        AssertNone(longer.Except(LongClasses), "Move one of its jobs into a class of its own. Do not split it merely to pass.");
        AssertNone(LongClasses.Except(longer), "Take it out of the list.");
    }

    /// A folder that is not there any more would otherwise be looked at for ever.
    static List<SourceFile> In(IEnumerable<SourceFile> files, string folder)
    {
        var found = files.Where(file => file.Path.StartsWith(folder, StringComparison.Ordinal)).ToList();
        Assert.True(found.Count > 0, $"there is nothing in {folder}: say where it is now");
        return found;
    }

    static List<SourceFile> Except(IEnumerable<SourceFile> files, string[] folders)
    {
        var all = files.ToList();
        return [.. all.Except(folders.SelectMany(folder => In(all, folder)))];
    }

    static void AssertNone(IEnumerable<string> found, string advice)
    {
        var lines = string.Join('\n', found);
        Assert.True(lines.Length == 0, $"{advice}\n{lines}");
    }

    static IEnumerable<SourceFile> SourceFiles(string folder) =>
        Directory.EnumerateFiles(Path.Combine(Root, folder), "*.cs", SearchOption.AllDirectories)
            .Select(path => Path.GetRelativePath(Root, path).Replace('\\', '/'))
            .Where(path => !path.Contains("/obj/") && !path.Contains("/bin/"))
            .Order(StringComparer.Ordinal)
            .Select(path => new SourceFile(path, [.. File.ReadAllLines(Path.Combine(Root, path)).Select((text, index) => new Line(index + 1, text))]));

    [GeneratedRegex(@"ConfigureAwait\(|Task\.Run\(|DateTime(Offset)?\.(Utc)?Now|Guid\.NewGuid|Random\.Shared|CancelAsync|new Thread\(|Stopwatch|TimeProvider\.System|Parallel\.")]
    private static partial Regex LeavesTheScheduler();

    [GeneratedRegex(@"\b(Console\.|TokenClient\.|AsyncLocal|new NodeClient\((?!url, timeout))")]
    private static partial Regex BypassesTheContext();

    [GeneratedRegex(@"<ProjectReference Include=""[\w./]+/([\w.]+)\.csproj""")]
    private static partial Regex ProjectReference();

    [GeneratedRegex(@"@@|urn:ovirt-spm:(run|guest)|(Attribute\w*|With)\(""(image|branch|disk|alias)""|^[^/]*<source image=")]
    private static partial Regex SpellsLabel();

    [GeneratedRegex(@"OvirtSpm\.Storage\b")]
    private static partial Regex NamesKind();

    [GeneratedRegex(@"^System\.(IO\.(Pipes|FileSystem|MemoryMappedFiles)|Net\.(?!Primitives)|Diagnostics\.Process)")]
    private static partial Regex Forbidden();

    [GeneratedRegex(@"OvirtSpm\.Linux(?!\.Processes)|(?<![\w.])(?<!""[^""]*)Linux\.(?!Processes)[A-Z]\w*[(.<]")]
    private static partial Regex NamesLinux();

    [GeneratedRegex(@"^using Akka\b|\bAkka\.[A-Z]\w*[.(]")]
    private static partial Regex NamesAkka();

    [GeneratedRegex(@"OvirtSpm\.\w+(\.\w+)*\.Tests|\bXunit\b|\btests/")]
    private static partial Regex NamesTests();

    [GeneratedRegex(@"\b(TODO|FIXME|XXX|NotImplementedException)\b")]
    private static partial Regex LeftForLater();

    sealed record Line(int Number, string Text);

    sealed record SourceFile(string Path, IReadOnlyList<Line> Lines);
}
