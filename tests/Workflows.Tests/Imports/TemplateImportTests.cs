using System.Text.RegularExpressions;
using OvirtSpm.Workflows.Imports;
using OvirtSpm.Workflows.Tests.Backups;

namespace OvirtSpm.Workflows.Tests.Imports;

public sealed class TemplateImportTests
{
    [Fact]
    [Trait("sweep", "workflows")]
    public async Task An_interrupted_import_with_a_UUID_is_completed_by_repeating_it()
    {
        await using var node = await TestNode.StartAsync();
        var folder = Directory.CreateTempSubdirectory("spm-template-");
        var (file, uuid, content) = (Path.Combine(folder.FullName, "debian.raw"), $"{Guid.NewGuid()}", new MemoryDisks());
        await File.WriteAllBytesAsync(file, [7, .. new byte[MemoryDisks.DiskBytes - 1]]);
        await TestCommand.InterruptEverywhereAsync(
            [node],
            prepare: () =>
            {
                node.Imager.Transfer = content = new();
                return Task.CompletedTask;
            },
            operation: async context =>
            {
                try
                {
                    await ImportAsync(context);
                }
                catch (Refusal open) when (Regex.Match(open.Message, "'spm task cancel (.*?)'") is { Success: true } advice)
                {
                    using var client = context.Connect(node.Url);
                    await client.EndTaskAsync(advice.Groups[1].Value);
                    await ImportAsync(context);
                }
            },
            check: async () =>
            {
                var template = Assert.Single(await node.VolumesAsync());
                Assert.Equal(("debian", "template", 7), (template.Alias, template.Role, content[uuid]));
            });
        folder.Delete(recursive: true);

        async Task ImportAsync(WorkflowContext context)
        {
            using var image = new StagedImage(context, file, "raw", sizeBytes: 0, checksum: null, wanted: null);
            var request = new AddTemplateRequest(uuid, file, "raw", "debian");
            await new TemplateImport(context, null, node.Url).RunAsync(image, request, sizeBytes: 0, CancellationToken.None);
        }
    }
}
