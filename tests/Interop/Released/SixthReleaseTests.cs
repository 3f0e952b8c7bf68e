namespace OvirtSpm.Interop.Released;

public sealed class SixthReleaseTests() : NumberedReleaseTests("d099d389");
