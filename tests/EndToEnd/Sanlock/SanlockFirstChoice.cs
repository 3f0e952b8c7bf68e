using OvirtSpm.Leases;

namespace OvirtSpm.EndToEnd.Sanlock;

internal sealed class SanlockFirstChoice : IChoice
{
    public int Pick(int count, string what) => 0;
}
