using System.Text.Json;
using OvirtSpm.Monitor.Qmp;

namespace OvirtSpm.Monitor.Guests;

/// <summary>Reads the addresses QEMU prints for NBD nodes. Source: what QEMU 7.2 prints, and block/nbd.c.</summary>
public static class NbdAddress
{
    /// <returns>
    /// Null unless the address is NBD over a Unix socket. The path is returned verbatim, because QEMU does not escape it.
    /// </returns>
    public static string? SocketPath(string fileName)
    {
        const string Scheme = "nbd+unix://", Query = "?socket=";
        if (fileName.StartsWith("json:", StringComparison.Ordinal))
            return FromJson(fileName[5..]);
        if (!fileName.StartsWith(Scheme, StringComparison.Ordinal))
            return null;
        var at = fileName.IndexOf(Query, Scheme.Length, StringComparison.Ordinal);
        var path = at < 0 ? "" : fileName[(at + Query.Length)..];
        return path.Length > 0 ? path : null;
    }

    /// <summary>
    /// Extracts the protocol node's file name. A format node whose chain was assembled at run time reports the whole chain as JSON.
    /// </summary>
    public static string Innermost(string fileName)
    {
        if (!fileName.StartsWith("json:", StringComparison.Ordinal))
            return fileName;
        try
        {
            using var document = JsonDocument.Parse(fileName[5..], QmpParser.Deep);
            var at = document.RootElement;
            while (at.Member("file") is { ValueKind: JsonValueKind.Object } below)
                at = below;
            return at.Text("driver") is "host_device" or "file" ? at.Text("filename") ?? "" : $"json:{at.GetRawText()}";
        }
        catch (JsonException)
        {
            return fileName;
        }
    }

    private static string? FromJson(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, QmpParser.Deep);
            var root = document.RootElement;
            if (root.ValueKind != JsonValueKind.Object)
                return null;
            if (root.TryGetProperty("server", out var server))
                return server.ValueKind == JsonValueKind.Object ? Text(server, "path") : null;
            return Text(root, "server.path") ?? Text(root, "path");
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string? Text(JsonElement of, string name) =>
        of.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.String && JsonText.Of(value) is { Length: > 0 } text
            ? text : null;
}
