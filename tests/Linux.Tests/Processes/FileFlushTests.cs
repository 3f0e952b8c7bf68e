using System.Text.RegularExpressions;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Linux.Tests.Processes;

public sealed partial class FileFlushTests
{
    const int EBADF = 9;

    [Fact]
    public void A_flush_that_the_kernel_refuses_is_reported_with_its_errno()
    {
        using var file = new SafeFileHandle(Libc.open(Clone.Root, Libc.O_PATH | Libc.O_CLOEXEC, 0), ownsHandle: true);

        Assert.Equal(EBADF, Assert.Throws<IOException>(() => FileFlush.ToStorage(file, "the file")).HResult);
    }

    [Fact]
    public void No_code_uses_the_flush_of_the_runtime_which_discards_errors() => Assert.DoesNotContain(
        Directory.EnumerateFiles(Path.Combine(Clone.Root, "src"), "*.cs", SearchOption.AllDirectories),
        path => RuntimeFlush().IsMatch(File.ReadAllText(path)));

    [GeneratedRegex(@"[Ff]lushToDisk|\.Flush\(true")]
    private static partial Regex RuntimeFlush();
}
