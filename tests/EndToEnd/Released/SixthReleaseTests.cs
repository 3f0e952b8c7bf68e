namespace OvirtSpm.EndToEnd.Released;

public sealed class SixthReleaseTests() : NumberedReleaseTests("d099d389");
