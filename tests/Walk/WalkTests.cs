namespace OvirtSpm.Walk;

[Trait("suite", "cluster")]
public sealed class WalkTests
{
    [Fact]
    public void A_fixed_walk_finds_no_fault() => Walk("--seed 13 --steps 8 --only snapshot compact backup resize extend reduce copy "
        + "overlay rename fill trim discards kill-node");

    [Fact(Explicit = true)]
    public void Ten_hosts_restart_start_guests_and_back_up_on_slow_storage_without_a_failed_write() =>
        Walk($"--seed {Soak.NewSeed()} --site");

    [Fact(Explicit = true)]
    public void A_walk_with_a_new_seed_finds_no_fault() => Walk($"--seed {Soak.NewSeed()} --minutes {Soak.Minutes}");

    [Theory(Explicit = true)]
    [InlineData("mapped")]
    [InlineData("nfs")]
    [InlineData("libvirt")]
    public void A_walk_with_a_new_seed_finds_no_fault_in_the_layout(string layout) =>
        Walk($"--seed {Soak.NewSeed()} --minutes {Soak.Minutes} --layout {layout}", Enum.Parse<Platform>(layout, ignoreCase: true));

    static void Walk(string options, Platform platform = Platform.Plain)
    {
        var missing = Prerequisites.Missing(platform);
        Assert.SkipWhen(missing is not null, $"the walk needs {missing}; run ./spm test as root on Debian");
        var (exitCode, output, errors) = Tool.Start([WalkCommand.Executable, "walk", .. options.Split(' ')]).Finish();
        Assert.True(exitCode == 0, $"walk {options} exited with {exitCode}; {Hang.Load()}\n{output}\n{errors}");
        TestContext.Current.TestOutputHelper?.WriteLine(output);
    }
}
