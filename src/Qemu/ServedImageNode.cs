using System.Text.Json.Nodes;

namespace OvirtSpm.Qemu;

/// <summary>QEMU's options for an image that this process serves over NBD.</summary>
static class ServedImageNode
{
    /// <param name="hasBacking">The format can name a backing file, which QEMU must not open.</param>
    public static JsonObject Of(string driver, string socket, string export, bool hasBacking)
    {
        var server = new JsonObject { ["type"] = "unix", ["path"] = socket };
        var file = new JsonObject { ["driver"] = "nbd", ["server"] = server, ["export"] = export };
        var node = new JsonObject { ["driver"] = driver, ["file"] = file };
        if (hasBacking)
        {
            node["backing"] = null;
        }
        return node;
    }
}
