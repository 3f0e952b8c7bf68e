namespace OvirtSpm.Walk;

[Trait("suite", "cluster")]
public sealed class WalkTests
{
    [Fact]
    public void A_fixed_walk_finds_no_fault() => Walk("--seed 13 --steps 8 --only snapshot compact backup resize extend reduce copy "
        + "overlay rename fill trim discards kill-node");

    [Fact(Explicit = true)]
    public void Six_walks_with_new_seeds_find_no_fault()
    {
        for (var count = 0; count < 6; count++)
        {
            Walk($"--seed {Random.Shared.Next()} --minutes 5");
        }
    }

    [Fact(Explicit = true)]
    public void Ten_hosts_restart_start_guests_and_back_up_on_slow_storage_without_a_failed_write() =>
        Walk($"--seed {Random.Shared.Next()} --site");

    [Theory(Explicit = true)]
    [InlineData("mapped")]
    [InlineData("nfs")]
    [InlineData("libvirt")]
    public void A_walk_with_a_new_seed_finds_no_fault_in_the_layout(string layout) =>
        Walk($"--seed {Random.Shared.Next()} --minutes 20 --layout {layout}", Enum.Parse<Platform>(layout, ignoreCase: true));

    static void Walk(string options, Platform platform = Platform.Plain)
    {
        var missing = Prerequisites.Missing(platform);
        Assert.SkipWhen(missing is not null, $"the walk needs {missing}; run ./spm test as root on Debian");
        var (exitCode, output, errors) = Tool.Start([WalkCommand.Executable, "walk", .. options.Split(' ')]).Finish();
        Assert.True(exitCode == 0, $"{output}\n{errors}");
        TestContext.Current.TestOutputHelper?.WriteLine(output);
    }
}
