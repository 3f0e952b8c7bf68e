using OvirtSpm.Api.Http;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.Workflows.Tests.Disks;

public sealed class DefinitionMoveTests
{
    static readonly Guid Guest = Guid.NewGuid();

    [Fact]
    [Trait("sweep", "workflows")]
    public async Task An_interrupted_move_of_a_record_never_leaves_two_that_can_start_the_guest()
    {
        await using var source = await TestNode.StartAsync(1);
        await using var target = await TestNode.StartAsync(2);
        var (from, to) = (new Record(source), new Record(target));
        (from.Other, to.Other) = (to, from);
        await TestCommand.InterruptEverywhereAsync(
            [source, target],
            prepare: () =>
            {
                to.Reset(null);
                from.Reset(DefinitionReply.Stopped);
                return Task.CompletedTask;
            },
            operation: context => DefinitionMove.TryRunAsync(context.Connect, source.Url, target.Url, "vm.guest"),
            check: () =>
            {
                Assert.Equal((null, DefinitionReply.Stopped), (from.State, to.State));
                return Task.CompletedTask;
            },
            checkInterrupted: () =>
            {
                Assert.NotEqual(from.State, to.State);
                return Task.CompletedTask;
            });
    }

    /// <summary>The guest's record in one domain. Its state is null if the domain has none.</summary>
    sealed class Record(TestNode node) : IGuestDefinitions
    {
        readonly string volume = $"{Guid.NewGuid()}";

        public Record Other { get; set; } = null!;

        public string? State { get; private set; }

        public void Reset(string? state)
        {
            (State, node.Definitions) = (state, this);
            node.Intercept = request =>
                request is GetVolumeRequest && State is not null ? VolumeReply.Merged(volume) with { Guest = Guest } : null;
        }

        public Task<RecordStepReply> StepAsync(string guest, RecordStep step) => throw new NotSupportedException();

        public Task<DefinitionStepReply> StepAsync(DefinitionStep step)
        {
            State = step switch
            {
                DefinitionStep.Leave => DefinitionReply.Moving,
                DefinitionStep.Stay or DefinitionStep.Receive => DefinitionReply.Stopped,
                DefinitionStep.Drop => null,
                _ => State,
            };
            // A search of all domains prefers a record that can start the guest.
            var found = !step.Direct && Other.State == DefinitionReply.Stopped ? Other : this;
            var guest = found.State is null ? null : new DefinitionReply("vm", Guest, found.volume, found.State, null, "1", []);
            return Task.FromResult(new DefinitionStepReply(guest, Data: [1]));
        }

        public Task<IReadOnlyList<DefinitionReply>> ListAsync() => throw new NotSupportedException();

    }
}
