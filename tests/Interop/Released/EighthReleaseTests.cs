namespace OvirtSpm.Interop.Released;

public sealed class EighthReleaseTests() : NumberedReleaseTests("0e951ce3");
