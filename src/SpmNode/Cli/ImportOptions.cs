using System.CommandLine;
using OvirtSpm.Workflows.Imports;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>The options of commands that fetch or unpack an image.</summary>
static class ImportOptions
{
    public static Option<string> Checksum { get; } = new("--checksum")
    {
        Description = "of the file as it is published: sha256:HEX, sha512:HEX, or the address or path of a list such as SHA256SUMS",
    };

    public static Option<string> Disk { get; } = new("--disk")
    {
        Description = "for an OVA, zip or tar archive with several disks: number or file name",
    };

    public static StagedImage Stage(WorkflowContext context, ParseResult parsed, string typed, string format, long sizeBytes) =>
        new(context, typed, format, sizeBytes, parsed.GetValue(Checksum), parsed.GetValue(Disk)?.Trim());
}
