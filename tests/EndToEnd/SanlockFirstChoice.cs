using OvirtSpm.Leases;

namespace OvirtSpm.EndToEnd;

internal sealed class SanlockFirstChoice : IChoice
{
    public int Pick(int count, string what) => 0;
}
