namespace OvirtSpm.EndToEnd.Released;

public sealed class FifthReleaseTests() : NumberedReleaseTests("1255699d");
