using OvirtSpm.Formats.Ovirt;
using OvirtSpm.Node.Offline;

namespace OvirtSpm.Workflows.Ovirt;

/// <summary>The VMs of several domains. A VM with disks in more than one is stored in each, and listed once.</summary>
sealed class OvirtSite
{
    public OvirtSite(IReadOnlyList<OvirtInventory> domains, bool allowsNewTpm)
    {
        Domains = domains;
        Vms = OvfStore.Newest(domains.SelectMany(domain => domain.Ovfs)).ConvertAll(stored => new VmReview(stored, domains, allowsNewTpm));
        Names = new(Vms.Select(review => review.Vm).OfType<OvirtVm>(), domains);
    }

    public IReadOnlyList<OvirtInventory> Domains { get; }

    public List<VmReview> Vms { get; }

    public DiskNames Names { get; }

    /// <exception cref="Refusal">A name is unknown or ambiguous.</exception>
    public List<VmReview> Select(IEnumerable<string> names) => [.. names.Select(name => Find(name.Trim())).Distinct()];

    VmReview Find(string name)
    {
        var exact = Vms.FindAll(vm => vm.Name == name || Guid.TryParse(name, out var id) && vm.Id == id);
        return (exact is [] ? Vms.FindAll(vm => vm.Name.Equals(name, StringComparison.OrdinalIgnoreCase)) : exact) switch
        {
            [var only] => only,
            [] => throw Refusal.NotFound($"the OVF stores have no VM '{name}'. 'spm ovirt list' shows the VMs."),
            var several => throw Refusal.Invalid(
                $"several VMs are named '{name}'. Specify one by its UUID: {string.Join(", ", several.Select(vm => vm.Id))}."),
        };
    }
}
