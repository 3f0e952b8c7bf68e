using System.Text.Json.Nodes;
using OvirtSpm.Lab.Boot;
using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>A domain of thin volumes from before 1.0.0 opens whole.</summary>
[Collection(nameof(SharedThin))]
[Trait("suite", "lab-thin")]
public class ReleasedThinTests(SharedThin shared)
{
    [Fact]
    public Task Its_volumes_are_listed_as_they_were_and_keep_their_content() => shared.UseAsync(async lab =>
    {
        await lab.Host.DoAsync($"qemu-img convert -n -f qcow2 -O raw {LabKernel.ProgramsInHost}/Fixtures/thin.qcow2 {LabThin.Second}");
        await lab.Host.DoAsync("vgchange -q -ay -K released");

        var now = JsonNode.Parse(await lab.SpmAsync("volume list --domain vg:released --json"))!.AsArray();

        var path = Path.Combine(AppContext.BaseDirectory, "Fixtures", "thin.volumes.json");
        var then = JsonNode.Parse(await File.ReadAllTextAsync(path))!.AsArray();
        Assert.Equal(2, now.Count);
        foreach (var (before, after) in then.Zip(now))
        {
            Assert.All(before!.AsObject(), field => Assert.True(JsonNode.DeepEquals(field.Value, after![field.Key]), $"{field}: {after}"));
        }
        await lab.Host.DoAsync("""
            set -e
            fill() { head -c 1M /dev/zero | tr '\0' "\\$(printf %o "$1")"; }
            { fill 17; fill 34; } | cmp -n 2M - /dev/released/db
            { fill 17; fill 0; } | cmp -n 2M - /dev/released/first
            """);
        await lab.CheckPoolAsync();
    });
}
