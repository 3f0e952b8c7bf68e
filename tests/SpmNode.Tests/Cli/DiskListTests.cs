using OvirtSpm.Api.Tests;
using OvirtSpm.Contracts;
using OvirtSpm.SpmNode.Manual;
using OvirtSpm.SpmNode.Tests.Surface;
using OvirtSpm.SpmNode.Tests.Web;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.SpmNode.Tests.Cli;

public sealed class DiskListTests
{
    static readonly string program = Path.Combine(AppContext.BaseDirectory, "spm");

    readonly PagePool pool = new(hosts: 1, volumes: 2);

    [Fact]
    public void A_template_is_no_snapshot_and_volumes_in_a_cycle_are_still_listed()
    {
        static VolumeReply Layer(string name, string role, string? parent) =>
            ScriptedNode.Volume with { Volume = name, Role = role, Parent = parent };
        var disks = DiskSummary.Of(
        [
            Layer("s", "internal", "t"), Layer("t", "template", null), Layer("a", "leaf", "s"), Layer("b", "leaf", "missing"),
            Layer("x", "internal", "y"), Layer("y", "internal", "x"), Layer("z", "leaf", null) with { Scratch = true },
        ]);
        Assert.Equal(["as", "b", "t", "xy"], disks.Select(disk => disk.Name + string.Concat(disk.Snapshots.Select(one => one.Volume))));
    }

    [Fact]
    [Trait("suite", "product")]
    public async Task A_disk_is_listed_with_its_guest_its_host_and_its_snapshots()
    {
        pool.Snapshot("db", "monday");
        await using var served = await ServedNode.StartAsync(pool.Node);
        Assert.Matches(
            @"\ndb +db +hosta +20 GiB +2.25 GiB +ready .*\n  @monday +20 GiB +1 GiB .*\nmail +mail +hosta .*\n$",
            Tool.Run(program, "disk", "list", "--url", served.Url));
    }

    [Theory]
    [InlineData("bash", "volume info", "m", @"my\ \$\(disk\)")]
    [InlineData("bash", "snapshot delete", "db ", "monday")]
    [InlineData("bash", "host handover", "--to h", "hosta")]
    [InlineData("fish", "volume info", "m", "my $(disk)")]
    [InlineData("zsh", "volume info", "", "db\nmy $(disk)")]
    [Trait("suite", "product")]
    public async Task Shells_complete_names_as_plain_text(string shell, string verb, string typed, string offered)
    {
        Tool.Needs(shell);
        pool.Volumes[1] = pool.Volumes[1] with { Alias = "my $(disk)" };
        await using var served = await ServedNode.StartAsync(pool.Node);
        var (root, line) = (SpmVerb.All[0].Command, $"{program} {verb} --url {served.Url} {typed}");
        var file = Path.GetTempFileName();
        File.WriteAllText(file, shell switch
        {
            "bash" => BashCompletion.Of(root) + """
                COMP_LINE=$1 COMP_POINT=${#1} COMP_WORDS=($1.); COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
                _spm; echo "${COMPREPLY[@]}"
                """,
            "fish" => FishCompletion.Of(root) + "complete -C $argv[1]",
            _ => "compadd() { print -rl \"$@\" }; words=(${=1} ''); CURRENT=$#words\n" + ZshCompletion.Of(root),
        });
        var (_, output, errors) = Tool.Try("env", $"SPM_DOMAIN_TIMEOUT={Hang.Limit.TotalSeconds}", shell, file, line);
        File.Delete(file);
        Assert.Equal((offered, ""), (output.Trim(), errors));
    }
}
