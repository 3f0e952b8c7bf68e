namespace OvirtSpm.Interop.Released;

public sealed class FifthReleaseTests() : NumberedReleaseTests("1255699d");
