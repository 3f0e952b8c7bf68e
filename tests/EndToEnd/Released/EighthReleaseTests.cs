namespace OvirtSpm.EndToEnd.Released;

public sealed class EighthReleaseTests() : NumberedReleaseTests("0e951ce3");
