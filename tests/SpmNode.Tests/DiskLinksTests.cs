using OvirtSpm.Contracts;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.Guests.Host;

namespace OvirtSpm.SpmNode.Tests;

public sealed class DiskLinksTests : IDisposable
{
    readonly string root = Directory.CreateTempSubdirectory("spm-links-").FullName;

    public void Dispose() => Directory.Delete(root, recursive: true);

    [Fact]
    public async Task G6_unused_placeholder_files_are_replaced_and_all_other_files_are_kept_and_named()
    {
        var links = new DiskLinks($"{root}/disks", $"{root}/disks");
        links.Create();
        using var image = new MemoryStream();
        await new Qcow2Writer(image, 1L << 30).FinishAsync(CancellationToken.None);
        var placeholder = image.ToArray();
        "not-active-on-this-host"u8.CopyTo(placeholder.AsSpan(512));
        Dictionary<string, byte[]> unused = new() { [$"thin.{Guid.NewGuid()}"] = placeholder, [$"raw.{Guid.NewGuid()}"] = [] };
        Dictionary<string, byte[]> kept = new()
        {
            [$"copied.{Guid.NewGuid()}"] = [.. placeholder, .. new byte[1 << 16]], [$"uploaded.{Guid.NewGuid()}"] = [1], ["shop.img"] = [],
        };
        unused.Concat(kept).ToList().ForEach(file => File.WriteAllBytes(links.PathOf(file.Key), file.Value));

        links.Inspect();
        Assert.All(unused.Keys, name => Assert.Equal(Placeholder.Name, links.Resolve(links.PathOf(name))));
        links.Prune((_, _, _) => false);
        Assert.Equal(kept.Count, links.Warnings.Count);
        Assert.All(kept, file =>
        {
            links.Unlink(file.Key);
            Assert.Throws<Refusal>(() => links.Link(file.Key, "/dev/null"));
            Assert.Equal(file.Value, File.ReadAllBytes(links.PathOf(file.Key)));
            Assert.Contains(links.Warnings, warning => warning.Text.Contains(file.Key, StringComparison.Ordinal));
        });
    }

    [Fact]
    public void A_backing_name_with_image_directories_leads_to_the_link_of_its_volume()
    {
        var (links, volume, image) = (new DiskLinks($"{root}/disks", $"{root}/disks"), Guid.NewGuid(), Guid.NewGuid());
        var name = $"../{image}/../{image}/{volume}";
        File.WriteAllText($"{root}/data", "base");
        links.Link($"{volume}", $"{root}/data");

        links.AllowBackingName(name);

        Assert.Equal(("base", $"{root}/data"), (File.ReadAllText(links.PathOf(name)), links.Resolve(links.PathOf(name))));
    }
}
