namespace OvirtSpm.Walk.Model;

static class Units
{
    public const int MiB = 1 << 20, BlockBytes = 4096, ExtentBytes = MiB;
}
