namespace OvirtSpm.Guests.Requests;

/// <summary>Gives each request about a guest to the handler of its type, or to the node of the domain that has the guest.</summary>
sealed class RequestTable(GuestLocator locator, GuestDoubles doubles)
{
    readonly Dictionary<Type, Func<DefinitionStep, Task<DefinitionStepReply>>> steps = [];
    readonly Dictionary<Type, Func<RecordStep, RegisteredGuest, GuestNotes, Task<RecordStepReply>>> recordSteps = [];

    /// <summary>Adds a request that this domain answers, whether or not it has the guest.</summary>
    public void Add<T>(Func<T, Task<DefinitionStepReply>> handler) where T : DefinitionStep =>
        steps.Add(typeof(T), step => handler((T)step));

    /// <summary>Adds a request for the domain that has the guest's record.</summary>
    /// <param name="unregistered">Answers if no domain has it. By default, the request is refused.</param>
    public void Add<T>(
        Func<T, RegisteredGuest, GuestNotes, Task<DefinitionStepReply>> handler, Func<T, Task<DefinitionStepReply>>? unregistered = null)
        where T : DefinitionStep => Add<T>(async step => await locator.FindAsync(step.Guest, step.Direct) switch
        {
            { Own: { } own } => await handler(step, HeldBy(step.Attempt, own), new()),
            { Node: { } node } => await OtherDomains.PassOnAsync(node, step),
            _ => await (unregistered ?? throw GuestLocator.NotRegistered(step.Guest, step.Direct))(step),
        });

    /// <summary>Adds a step of an operation on a whole guest.</summary>
    public void Add<T>(Func<T, RegisteredGuest, GuestNotes, Task<RecordStepReply>> handler) where T : RecordStep =>
        recordSteps.Add(typeof(T), (step, guest, notes) => handler((T)step, guest, notes));

    public async Task<DefinitionStepReply> AnswerAsync(DefinitionStep step)
    {
        step = step with { Guest = (step.Guest ?? "").Trim() };
        if (!step.Direct && step is DefinitionStep.Register or DefinitionStep.Unregister or DefinitionStep.SetDisk)
        {
            await doubles.RequireOneRecordAsync(step.Guest);
        }
        return await steps[step.GetType()](step);
    }

    public async Task<RecordStepReply> AnswerAsync(string guest, RecordStep step)
    {
        guest = guest.Trim();
        if (step is not RecordStep.Read)
        {
            await doubles.RequireOneRecordAsync(guest);
        }
        return await locator.ServeAsync(guest, own => recordSteps[step.GetType()](step, HeldBy(step.Attempt, own), new()),
            node => node.RecordStepAsync(guest, step));
    }

    static RegisteredGuest HeldBy(Guid? attempt, RegisteredGuest guest)
    {
        ClaimRules.Require(guest.Record?.Claims, attempt, guest.Name);
        return guest with { Attempt = attempt };
    }
}
