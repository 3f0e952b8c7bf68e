using System.Globalization;

namespace OvirtSpm.Walk;

/// <summary>Counts at the kernel's NFS server, because the client turns one call of the node into any number of operations.</summary>
[Trait("suite", "cluster")]
public sealed class NfsRequestTests(ITestOutputHelper output)
{
    [Fact(Explicit = true)]
    public void Only_a_takeover_and_a_full_list_grow_with_the_pool()
    {
        var missing = Prerequisites.Missing(Platform.Nfs);
        Assert.SkipWhen(missing is not null, $"the NFS server needs {missing}; run ./spm test as root on Debian");

        var counts = Count();

        foreach (var step in (string[])["query", "start", "snapshot", "idle"])
        {
            // A listing of 600 names takes a few more operations than one of 60.
            Assert.InRange(counts[(600, step)], 1, (2 * counts[(60, step)]) + 50);
        }
        var oneScan = counts[(600, "list")] - counts[(60, "list")];
        foreach (var step in (string[])["handover", "failover"])
        {
            // The new SPM reads every disk, and the other host refills its cache in the new epoch.
            Assert.InRange(counts[(600, step)] - counts[(60, step)], 1, 2.5 * oneScan);
        }
    }

    Dictionary<(int Disks, string Step), int> Count()
    {
        var directory = Directory.CreateDirectory($"/var/tmp/spm-requests-{Guid.NewGuid():N}").FullName;
        var (script, program) = (UserModeLinux.Script("requests.sh"), Path.Combine(AppContext.BaseDirectory, "spm"));
        Directory.CreateDirectory($"{directory}/fill");
        Directory.CreateDirectory($"{directory}/kernel");
        Tool.Run("env", "-C", $"{directory}/fill", script, "fill", program, "60", "600");
        var printed = Tool.Run(
            "env", $"SPM_WALK_DIRECTORY={directory}/kernel", UserModeLinux.Script("boot.sh"), $"{directory}/kernel",
            "env", "-C", $"{directory}/kernel", script, "count", program, $"{directory}/fill/60.tar", $"{directory}/fill/600.tar");
        output.WriteLine(printed);
        Directory.Delete(directory, recursive: true);
        var rows = printed.Split('\n').Select(line => line.Split(' ')).Where(words => words is ["60" or "600", _, _]);
        return rows.ToDictionary(words => (Number(words[0]), words[1]), words => Number(words[2]));
    }

    static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
