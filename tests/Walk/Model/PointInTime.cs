namespace OvirtSpm.Walk.Model;

/// <summary>A snapshot or a backup. It must equal one of the versions that its disk had while the command ran.</summary>
sealed class PointInTime(string name, List<Content> versions)
{
    public string Name => name;

    public Content Content => Content.Union(versions);

    /// <summary>Also drops the versions that do not match, so that a later change to one of them is a fault.</summary>
    public void Verify(string what, byte[] data)
    {
        var differences = versions.ConvertAll(version =>
            version.SizeBytes == data.Length ? version.Compare(data) : $"{data.Length} bytes instead of {version.SizeBytes}");
        Fault.Unless(differences.Contains(null), $"{what} has wrong content: {string.Join("; ", differences.Distinct().Take(4))}");
        versions = [.. versions.Where((_, index) => differences[index] is null)];
    }
}
