using OvirtSpm.Api.Http;

namespace OvirtSpm.Workflows.Context;

/// <summary>The node that runs an operation on a whole guest. It is called directly, and passes steps to the guest's domain.</summary>
/// <param name="Url">The address of its API.</param>
sealed record OwnNode(INodeService Service, string Url)
{
    public IGuestDefinitions Definitions => Service.Definitions ?? throw DefinitionRoutes.NoGuests;

    public async Task<DefinitionReply?> StepAsync(DefinitionStep step) => (await Definitions.StepAsync(step)).Guest;

    public string Host => Service.Status().Name;
}
