namespace OvirtSpm.EndToEnd.Released;

public sealed class SecondReleaseTests() : ReleasedDataTests("099f00d");
