using Microsoft.Testing.Platform.Builder;
using Xunit.MicrosoftTestingPlatform;
using Xunit.Runner.InProc.SystemConsole;

namespace OvirtSpm.Tests.Shared;

/// <summary>Runs the tests of a project that has its own <c>Main</c>, for <c>dotnet test</c> or with xunit's console options.</summary>
static class TestProgram
{
    public static Task<int> RunAsync(string[] arguments, Action<ITestApplicationBuilder, string[]> extensions) =>
        arguments.Any(argument => argument is "--server" or "--internal-msbuild-node")
            ? TestPlatformTestFramework.RunAsync(arguments, extensions)
            : ConsoleRunner.Run(arguments);
}
