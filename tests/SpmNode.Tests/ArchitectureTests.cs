using System.Reflection;
using System.Text.RegularExpressions;
using ArchUnitNET.Loader;
using OvirtSpm.SpmNode.Api;

namespace OvirtSpm.SpmNode.Tests;

/// The rules that keep the safety argument readable: who may know whom, and what may not stand in the sources.
public partial class ArchitectureTests
{
    static readonly string[] Libraries = ["Leases", "LvmMetadata", "Volumes", "Monitor"];

    /// From the ground up: a project refers only to projects in lines above its own.
    static readonly string[][] Projects = [Libraries, ["Contracts"], ["CommonPool"], ["BlockDomain"], ["BlockPool", "FilePool", "LocalPool"], ["Activation"], ["SpmNode"]];

    /// The same for the folders of SpmNode.
    static readonly string[] Folders =
    [
        "Processes", "Terminal", "Events", "Web", "Api", "Roles", "Cluster", "Offline", "LeaseService", "HostLvm", "Guests", "Tasks", "Live", "Backups", "Mesh", "People", "Node", "Metrics", "Linux", "Qemu", "Templates", "Composition", "Machine",
        "Demo", "Bench", "Manual", "Cli",
    ];

    static readonly string Root = Clone.Root;

    /// What joins ports and kernel, and the entry points of verbs that work straight on a LUN, without a node.
    static readonly string[] MayNameLinux = ["src/SpmNode/Composition/", "src/SpmNode/Linux/", "src/SpmNode/Machine/", "src/SpmNode/Cli/"];

    /// The messages between hosts and the pool's history; everything else asks them through a port.
    static readonly string[] MayNameAkka = ["src/SpmNode/Composition/", "src/SpmNode/Events/", "src/SpmNode/Mesh/"];

    static readonly string[] SimulatedFolders =
        ["src/SpmNode/Roles/", "src/SpmNode/Guests/", "src/SpmNode/Node/HostNode.cs", "src/Activation/VolumeActivator.cs", "src/Activation/VolumeActivator.Exclusive.cs", "src/Activation/VolumeLease.cs"];

    [Fact]
    public void A_project_refers_only_to_projects_below_it()
    {
        var below = new HashSet<string>();
        foreach (var level in Projects)
        {
            foreach (var project in level)
            {
                var references = ProjectReference().Matches(File.ReadAllText(Path.Combine(Root, "src", project, project + ".csproj"))).Select(reference => reference.Groups[1].Value);
                Assert.Empty(references.Except(below));
            }
            below.UnionWith(level);
        }
        Assert.Equal(below.Order(), Directory.EnumerateDirectories(Path.Combine(Root, "src")).Select(folder => Path.GetFileName(folder)!).Order());
    }

    [Fact]
    public void A_folder_of_the_node_uses_only_folders_below_it()
    {
        Assert.Equal(Folders.Order(), Directory.EnumerateDirectories(Path.Combine(Root, "src/SpmNode")).Select(folder => Path.GetFileName(folder)!).Except(["bin", "obj"]).Order());
        var used = new ArchLoader().LoadAssemblies(typeof(ApiServer).Assembly).Build().Types
            .SelectMany(type => type.Dependencies.Select(dependency => (From: FolderOf(type.FullName), To: FolderOf(dependency.Target.FullName), Line: $"{type.FullName} uses {dependency.Target.FullName}")))
            .Where(use => use.From != use.To && use.From >= 0 && use.To >= 0).ToList();
        // The command line opens a pool through the composition: if that is not seen, nothing is.
        Assert.Contains(used, use => (Folders[use.From], Folders[use.To]) == ("Cli", "Composition"));
        AssertNone(used.Where(use => use.To > use.From).Select(use => use.Line).Distinct(), "Give what both need to the lower one, or let the lower one ask through an interface of its own.");

        static int FolderOf(string type) => Array.IndexOf(Folders, FolderName().Match(type).Groups[1].Value);
    }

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
            Assert.DoesNotContain(referenced, name => name == "spm" || Libraries.Contains(name));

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
    public void Only_the_composition_the_command_line_and_Linux_itself_mention_Linux() =>
        AssertNone(Except(SourceFiles("src/SpmNode"), MayNameLinux)
            .SelectMany(file => file.Lines.Where(line => NamesLinux().IsMatch(line.Text)).Select(line => $"{file.Path}:{line.Number}: {line.Text.Trim()}")),
            "The operating system is reached through a port; NodeComposition.cs joins the two.");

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

    [Fact]
    public void No_file_in_src_is_longer_than_400_lines() =>
        AssertNone(SourceFiles("src").Where(file => file.Lines.Count > 400).Select(file => $"{file.Path}: {file.Lines.Count} lines"),
            "Split it by concern.");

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

    [GeneratedRegex(@"<ProjectReference Include=""\.\./\w+/(\w+)\.csproj""")]
    private static partial Regex ProjectReference();

    [GeneratedRegex(@"^OvirtSpm\.SpmNode\.(\w+)\.")]
    private static partial Regex FolderName();

    [GeneratedRegex(@"^System\.(IO\.(Pipes|FileSystem|MemoryMappedFiles)|Net\.(?!Primitives)|Diagnostics\.Process)")]
    private static partial Regex Forbidden();

    [GeneratedRegex(@"OvirtSpm\.SpmNode\.Linux|using Linux\b|(?<![\w.])(?<!""[^""]*)Linux\.[A-Z]\w*[(.<]")]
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
