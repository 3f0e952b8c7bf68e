using System.Text.Json;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Files.Tests;

/// <summary>What QEMU's own programs do with the files of volumes, and say of them.</summary>
static class Qemu
{
    /// <summary>As a guest would: a byte over a range of the disk.</summary>
    public static void Write(string file, byte value, string offset, string length, string format = "qcow2") =>
        Run("qemu-io", "-f", format, "-c", $"write -P {value} {offset} {length}", file);

    /// <summary>Fails the test unless all of the range has this byte.</summary>
    public static void Reads(string file, byte value, string offset, string length, string format = "qcow2")
    {
        Tool.Needs("qemu-io");
        var (code, output, errors) = Tool.Try("qemu-io", "-r", "-U", "-f", format, "-c", $"read -P {value} {offset} {length}", file);
        Assert.True(code == 0 && !output.Contains("verification failed", StringComparison.Ordinal), $"{file} does not read as {value} at {offset}: {output}{errors}");
    }

    /// <summary>The files of a chain as QEMU finds them from the leaf, each without its folder.</summary>
    public static IReadOnlyList<string> Chain(string file) =>
        [.. JsonDocument.Parse(Run("qemu-img", "info", "-U", "--backing-chain", "--output=json", file)).RootElement.EnumerateArray().Select(image => Path.GetFileName(image.GetProperty("filename").GetString()!))];

    public static long SizeOf(string file) => JsonDocument.Parse(Run("qemu-img", "info", "-U", "--output=json", file)).RootElement.GetProperty("virtual-size").GetInt64();

    /// <summary>Every table and reference count of the image is right.</summary>
    public static void IsClean(string file) => Run("qemu-img", "check", "-q", "-U", "-f", "qcow2", file);

    public static void AreEqual(string one, string other) => Run("qemu-img", "compare", "-q", "-U", one, other);

    public static string Run(string program, params string[] arguments)
    {
        Tool.Needs(program);
        return Tool.Run(program, arguments);
    }
}
