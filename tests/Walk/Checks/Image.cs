namespace OvirtSpm.Walk.Checks;

/// <summary>Reads images with qemu-img.</summary>
static class Image
{
    public static byte[] Read(string source, string format)
    {
        var raw = $"tmp/{Guid.NewGuid()}.raw";
        try
        {
            Tool.Run("qemu-img", "convert", "-U", "-f", format, "-O", "raw", source, raw);
            return File.ReadAllBytes(raw);
        }
        finally
        {
            File.Delete(raw);
        }
    }

    /// <returns>The offset at which the image ends.</returns>
    public static long Check(string what, string path)
    {
        // A killed QEMU leaks clusters inside its image.
        const int OnlyLeaks = 3;
        var (exitCode, output, errors) = Tool.Start("qemu-img", "check", "--output=json", "-U", "-f", "qcow2", path).Finish();
        Fault.Unless(exitCode is 0 or OnlyLeaks, $"qemu-img check rejects {what}: {errors} {output}");
        return JsonNode.Parse(output).Number("image-end-offset");
    }
}
