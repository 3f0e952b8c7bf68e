namespace OvirtSpm.Tests.Shared;

/// <summary>The repository in which the tests run.</summary>
static class Clone
{
    public static readonly string Root = Find();

    /// <param name="path">From the root on.</param>
    public static string At(string path) => Path.Combine(Root, path);

    static string Find()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "ovirt-spm.sln")))
            {
                return folder.FullName;
            }
        }
        throw new InvalidOperationException($"ovirt-spm.sln is not above {AppContext.BaseDirectory}: run the tests from inside the clone.");
    }
}
