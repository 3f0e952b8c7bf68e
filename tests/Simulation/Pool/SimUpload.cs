using OvirtSpm.Api.Channels;
using OvirtSpm.Api.Tasks;
using OvirtSpm.Contracts;
using OvirtSpm.Coordination;
using OvirtSpm.Formats.Qcow2;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R55: both ends of one delegated upload. They are the product's own, with the simulated network in place of HTTP.</summary>
internal sealed class SimUpload(PoolWorld world, PoolHost spm, PoolHost writer, bool isRaw)
{
    public const int Clusters = 4;
    public static readonly TimeSpan IdleLimit = TimeSpan.FromSeconds(30);
    private const int Cluster = Qcow2Writer.ClusterBytes;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private readonly Upload upload = new(Clusters * Cluster, IdleLimit, spm.Clock!) { Session = "session" };
    private readonly CancellationTokenSource cancelling = new();
    private readonly TimeProvider spmLife = spm.Clock!;

    public string Volume { get; } = $"{RandomIdentity.Guid(world.Choice)}";

    public bool IsOpen => upload.Opened.IsCompleted;

    /// <summary>The SPM has answered the creation, with a volume or with a refusal.</summary>
    public bool SpmHasEnded { get; private set; }

    /// <summary>The writer has completed the image or given up, and has no write in flight.</summary>
    public bool WriterHasEnded { get; private set; }

    public bool IsAcknowledged { get; private set; }

    /// <summary>Whether every cluster lies where the metadata says. A qcow2 image has its header first.</summary>
    public bool IsStored => Enumerable.Range(0, Clusters).All(index =>
        Stamp.TryParse(world.ReadVolume(Volume, (index + (isRaw ? 0 : 1)) * Cluster), out var owner, out var block, out _)
        && $"{owner}" == Volume && block == index);

    public void Begin() => Run(spm, CreateAsync, () => SpmHasEnded = true);

    public void Write() => Run(writer, WriteAsync, () => WriterHasEnded = true);

    public void Cancel() => spm.Post(cancelling.Cancel);

    public void Finish() => Run(spm, () =>
    {
        upload.Finish();
        return Task.CompletedTask;
    }, () => { });

    /// <summary>Whether this is the write of one of the upload's clusters.</summary>
    public bool Writes(SimIo io, int cluster) =>
        io.IsWrite && Stamp.TryParse(io.Data.Span, out var owner, out var block, out _) && $"{owner}" == Volume && block == cluster;

    private async Task CreateAsync()
    {
        var request = new CreateVolumeRequest(Volume, null, 0, isRaw ? "raw" : "cow", null);
        await spm.Pool!.UploadVolumeAsync(request, upload, new Progress<double>(), cancelling.Token);
        IsAcknowledged = true;
    }

    private async Task WriteAsync()
    {
        var (membership, described) = (writer.Node!.Membership, await AskAsync(new DelegationRequest(DelegationSteps.Describe)));
        await using var disk = new DelegatedUpload(
            described.SizeBytes, (step, bytes) => AskAsync(new DelegationRequest(step, described.Session, "writer", bytes)),
            () => membership.Keeper?.Deadline.Holds() == true, writer.Clock!);
        await disk.OpenAsync(writer.Delegated!, ImageLayer.Of(described.Layers[0]));
        for (var index = 0; index < Clusters; index++)
        {
            var data = Stamp.Format(Volume, index, version: 1, Cluster);
            await disk.TransferAsync(new DiskPiece([new DiskRun(index * Cluster, Cluster, Zero: false)], data));
        }

        await disk.CompleteAsync();
    }

    private Task<DelegationReply> AskAsync(DelegationRequest request)
    {
        var answer = new TaskCompletionSource<DelegationReply>();
        world.Scheduler.After(Patience, () => writer.Post(() => answer.TrySetException(Refusal.Unavailable("the SPM did not answer."))));
        world.Network.Send(writer.Id, spm.Id, () => Run(spm, ServeAsync, () => { }));
        return answer.Task;

        async Task ServeAsync()
        {
            try
            {
                var known = spm.Clock == spmLife ? upload : throw Refusal.NotFound("the transfer's SPM has stopped.");
                var reply = await Delegations.AnswerAsync(known, request, cancelling.Cancel);
                Reply(() => answer.TrySetResult(reply));
            }
            catch (Refusal refusal)
            {
                Reply(() => answer.TrySetException(refusal));
            }
        }

        void Reply(Action arrive) => world.Network.Send(spm.Id, writer.Id, () => writer.Post(arrive));
    }

    private void Run(PoolHost host, Func<Task> act, Action ended) => host.Post(async () =>
    {
        try
        {
            await act();
        }
        catch (Exception refused) when (refused is Refusal or OperationCanceledException)
        {
            world.Trace(host.Id, $"upload: {refused.Message}");
        }
        catch (Exception broken)
        {
            world.Fail($"the upload on host {host.Id} threw {broken}");
        }

        ended();
    });
}
