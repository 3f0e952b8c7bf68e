using System.IO.Compression;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Packaging;

/// <summary>A warning that appears after a release does not stop its build. A sample project has our build settings.</summary>
[Trait("suite", "product")]
public sealed class BuildWarningTests : IDisposable
{
    readonly string folder = Directory.CreateTempSubdirectory("spm-build-").FullName;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public async Task An_advisory_fails_only_the_audit_and_an_analyzer_warning_fails_only_a_strict_build()
    {
        await using var feed = await StartAuditFeedAsync();
        WriteSample(feed.Urls.Single());

        Check(succeeds: true, "warning NU1901", isStrict: true, "restore");
        Check(succeeds: false, "error NU1901", isStrict: false, "restore", "--force", "-warnaserror");
        await feed.StopAsync();
        Directory.Delete($"{folder}/cache", recursive: true);
        Check(succeeds: true, "warning NU1900", isStrict: true, "restore", "--force");

        Check(succeeds: true, "warning CA2200", isStrict: false, "build", "--no-restore");
        Check(succeeds: false, "error CA2200", isStrict: true, "build", "--no-restore");
    }

    void Check(bool succeeds, string message, bool isStrict, params string[] arguments)
    {
        string[] settings =
        [
            "CI=", "no_proxy=127.0.0.1", $"SPM_STRICT={(isStrict ? 1 : 0)}", $"NUGET_PACKAGES={folder}/packages",
            $"NUGET_HTTP_CACHE_PATH={folder}/cache", "NUGET_ENHANCED_MAX_NETWORK_TRY_COUNT=1", "DOTNET_CLI_TELEMETRY_OPTOUT=1",
            "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true",
        ];
        var dotnet = Path.Combine(Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "", "dotnet");
        var (code, output, errors) = Tool.Try("env", ["--chdir", folder, .. settings, dotnet, .. arguments, "--disable-build-servers"]);
        Assert.True(succeeds == (code == 0) && output.Contains(message), $"Expected '{message}'; exit code {code}:\n{output}{errors}");
    }

    void WriteSample(string auditUrl)
    {
        File.Copy(Clone.At("Directory.Build.props"), $"{folder}/Directory.Build.props");
        File.Copy(Clone.At("global.json"), $"{folder}/global.json");
        File.WriteAllText($"{folder}/Sample.csproj", """
            <Project Sdk="Microsoft.NET.Sdk"><ItemGroup><PackageReference Include="Part" Version="1.0.0" /></ItemGroup></Project>
            """);
        File.WriteAllText($"{folder}/Sample.cs", "class Sample { void Run() { try { Run(); } catch (Exception e) { throw e; } } }");
        File.WriteAllText($"{folder}/nuget.config", $"""
            <configuration>
              <packageSources><clear /><add key="feed" value="{Directory.CreateDirectory($"{folder}/feed")}" /></packageSources>
              <auditSources><clear /><add key="audit" value="{auditUrl}/index.json" allowInsecureConnections="true" /></auditSources>
            </configuration>
            """);
        using var package = ZipFile.Open($"{folder}/feed/Part.1.0.0.nupkg", ZipArchiveMode.Create);
        using var manifest = new StreamWriter(package.CreateEntry("Part.nuspec").Open());
        manifest.Write("""
            <package><metadata><id>Part</id><version>1.0.0</version><authors>x</authors><description>x</description></metadata></package>
            """);
    }

    /// <summary>The feed has one advisory of low severity, for the package Part.</summary>
    static async Task<WebApplication> StartAuditFeedAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        var feed = builder.Build();
        feed.Urls.Add("http://127.0.0.1:0");
        feed.Run(context => context.Response.WriteAsync(Page(context.Request.Path, $"http://{context.Request.Host}")));
        await feed.StartAsync();
        return feed;
    }

    static string Page(string path, string url) => path switch
    {
        "/index.json" => $$"""{"version":"3.0.0","resources":[{"@id":"{{url}}/pages.json","@type":"VulnerabilityInfo/6.7.0"}]}""",
        "/pages.json" => $$"""[{"@name":"base","@id":"{{url}}/base.json","@updated":"2026-01-01T00:00:00Z"}]""",
        _ => $$"""{"part":[{"url":"{{url}}/advisory","severity":0,"versions":"(, 2.0.0)"}]}""",
    };
}
