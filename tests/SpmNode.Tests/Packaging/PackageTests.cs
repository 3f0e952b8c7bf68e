using System.Text.RegularExpressions;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Packaging;

/// The Debian package is built and installed, and its program runs without the SDK.
[Trait("suite", "product")]
public sealed partial class PackageTests
{
    /// The update brings the suite's native program, because a whole build of the package would take minutes more.
    [Fact]
    public void The_package_is_installed_runs_a_node_through_an_update_and_is_purged() => Check(isQuick: true);

    [Fact(Explicit = true)]
    public void The_released_package_has_the_native_program_and_survives_an_update() => Check(isQuick: false);

    static string WithNativeProgram(string package, string folder)
    {
        var native = Environment.GetEnvironmentVariable("SPM_NATIVE");
        Assert.SkipWhen(string.IsNullOrEmpty(native), "no native spm");
        Tool.Run("dpkg-deb", "--raw-extract", package, $"{folder}/update");
        Tool.Run("install", "-D", native, $"{folder}/update/usr/lib/ovirt-spm/program/native/spm");
        Tool.Run("ln", "-sf", "../lib/ovirt-spm/program/native/spm", $"{folder}/update/usr/bin/spm");
        Tool.Run("dpkg-deb", "--root-owner-group", "-Znone", "--build", $"{folder}/update", $"{folder}/update.deb");
        return $"{folder}/update.deb";
    }

    static void Check(bool isQuick)
    {
        Tool.Needs("dpkg-deb");
        Tool.Needs("qemu-io");
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "root: the package is installed in namespaces");
        var folder = Directory.CreateTempSubdirectory("spm-package-");
        try
        {
            string[] build = ["SPM_NO_BUILD=1", Clone.At("spm"), "package", "--output", folder.FullName];
            var (made, package, said) = Tool.Try("env", isQuick ? [.. build, "--quick"] : build);
            Assert.SkipWhen(made != 0 && NoPackages().IsMatch(said), "NuGet does not give the .NET runtime that the package brings");
            Assert.True(made == 0, said);
            Tool.Run("dpkg-deb", "-x", package.Trim(), $"{folder}/root");

            var version = VersionElement().Match(File.ReadAllText(Clone.At("Directory.Build.props"))).Groups[1].Value;
            Assert.Equal(version, Tool.Run("dpkg-deb", "-f", package.Trim(), "Version").Trim().Split('+')[0]);
            Assert.Equal(version, Spm("--version").Split('+')[0].Trim());
            var manual = $"{folder}/root/usr/share/doc/ovirt-spm";
            var pages = Directory.GetFiles(manual, "*.md", SearchOption.AllDirectories)
                .Where(page => new FileInfo(page).LinkTarget is null);
            Assert.Empty(pages.SelectMany(Surface.MarkdownLinks.Broken));
            Assert.False(Directory.Exists($"{manual}/docs/internals"));
            Assert.StartsWith("# Troubleshooting", File.ReadAllText($"{manual}/docs/reference/troubleshooting.md"));
            var runbooks = Regex.Matches(File.ReadAllText($"{manual}/examples/alerts.yml"), @"runbook: (\S+)");
            Assert.NotEmpty(runbooks);
            Assert.All(runbooks, link => Assert.True(Surface.MarkdownLinks.Resolves($"{folder}/root{link.Groups[1]}"), link.Value));
            var plugin = Assert.Single(folder.GetFiles("ovirt-spm-proxmox_*_all.deb")).FullName;
            Assert.Contains($"ovirt-spm (>= {version}", Tool.Run("dpkg-deb", "-f", plugin, "Depends"));
            Assert.Contains("./usr/share/perl5/PVE/Storage/Custom/SpmPlugin.pm", Tool.Run("dpkg-deb", "-c", plugin));
            var script = Clone.At("tests/SpmNode.Tests/Packaging/install.sh");
            Assert.Contains(isQuick ? "no native spm" : "is native code", Tool.Run("dpkg-deb", "-f", package.Trim(), "Description"));
            var update = isQuick ? WithNativeProgram(package.Trim(), folder.FullName) : package.Trim();
            Tool.Run("unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc", script, package.Trim(), update, folder.FullName);
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        // A runtime that is installed must not help.
        string Spm(params string[] arguments) => Tool.Run("env", ["DOTNET_ROOT=/nonexistent", $"{folder}/root/usr/bin/spm", .. arguments]);
    }

    /// <summary>What NuGet says without a network, and where a package is not served.</summary>
    [GeneratedRegex("NU1101|NU1102|NU1301|NU1801")]
    private static partial Regex NoPackages();

    [GeneratedRegex("<Version>([^<]+)</Version>")]
    private static partial Regex VersionElement();
}
