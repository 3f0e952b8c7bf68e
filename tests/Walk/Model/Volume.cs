namespace OvirtSpm.Walk.Model;

/// <summary>A volume as the program lists it.</summary>
sealed record Volume(string Domain, JsonNode Json)
{
    public string Uuid => Json.Text("volume");

    public string Image => Json.Text("image");

    public string Parent => Json.Text("parent");

    public string Alias => Json.Text("alias");

    public string State => Json.Text("state");

    public string Format => Json.Text("format");

    public long AllocatedBytes => Json.Number("allocatedBytes");

    public bool IsActiveOn(Host host) => Json["activeOn"].Items().Exists(user => $"{user}".StartsWith(host.Name));

    public bool IsArriving => State == "arriving";

    public bool IsFiller => Alias.StartsWith("filler", StringComparison.Ordinal);

    /// <summary>This volume and its ancestors, top first.</summary>
    public List<Volume> Chain(List<Volume> all) =>
        [this, .. all.Find(other => other.Domain == Domain && other.Uuid == Parent)?.Chain(all) ?? []];

    public override string ToString() => $"'{Alias}' ({Uuid} in {Domain}, {State})";
}
