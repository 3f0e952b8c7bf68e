using System.Text.Json;

namespace OvirtSpm.Qemu;

/// <param name="IsInUse">The bitmap's QEMU was killed before saving it, so it may be missing writes.</param>
/// <param name="IsRecording">The bitmap is enabled and was saved cleanly, so it keeps tracking writes.</param>
sealed record StoredBitmap(string Name, long GranularityBytes, bool IsInUse, bool IsRecording);

/// <summary>The dirty bitmaps of qcow2 images that no guest has open.</summary>
static class ImageBitmaps
{
    /// <param name="info">The output of <c>qemu-img info</c>.</param>
    public static IEnumerable<StoredBitmap> Of(JsonElement info)
    {
        if (!info.TryGetProperty("format-specific", out var specific)
            || !specific.GetProperty("data").TryGetProperty("bitmaps", out var all))
        {
            yield break;
        }
        foreach (var bitmap in all.EnumerateArray())
        {
            var flags = bitmap.GetProperty("flags").EnumerateArray().Select(flag => flag.GetString()).ToList();
            yield return new StoredBitmap(
                bitmap.GetProperty("name").GetString()!, bitmap.GetProperty("granularity").GetInt64(),
                flags.Contains("in-use"), flags is ["auto"]);
        }
    }

    /// <summary>
    /// G5: copies the checkpoints that only the upper image has to the target of a commit. The target's own bitmaps have already recorded
    /// the commit's writes.
    /// </summary>
    public static async Task CarryAsync(string directory, string upper, string lower, CancellationToken stop)
    {
        Task<string> RunAsync(params string[] arguments) => QemuCommand.RunAsync("copying checkpoints", directory, arguments, null, stop);
        async Task<List<StoredBitmap>> ReadAsync(string image)
        {
            using var info = JsonDocument.Parse(await RunAsync("info", "--output=json", image));
            return [.. Of(info.RootElement)];
        }
        async Task RemoveAsync(string name)
        {
            if ((await ReadAsync(lower)).Exists(there => there.Name == name))
            {
                await RunAsync("bitmap", "--remove", "--", lower, name);
            }
        }

        foreach (var (name, granularity, _, _) in (await ReadAsync(upper)).Where(bitmap => bitmap.IsRecording))
        {
            if ((await ReadAsync(lower)).Exists(there => there.Name == name && there.IsRecording))
            {
                continue;
            }
            await RemoveAsync(name);
            try
            {
                await RunAsync("bitmap", "--add", "-g", $"{granularity}", "--merge", name, "-b", upper, "-F", "qcow2", "--", lower, name);
            }
            catch (Refusal)
            {
                // There is no space, or the image is qcow2 version 2. Drop the bitmap: losing a checkpoint costs a full backup, but an
                // empty one would produce a wrong increment.
                await RemoveAsync(name);
            }
        }
    }
}
