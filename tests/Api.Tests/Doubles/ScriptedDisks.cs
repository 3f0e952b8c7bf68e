using OvirtSpm.Api.Http;
using OvirtSpm.Contracts;
using OvirtSpm.Tests.Doubles;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Api.Tests;

/// <summary>One upload into memory and one download of it.</summary>
sealed class ScriptedDisks : IDiskTransfers
{
    public MemoryDisk Disk { get; } = new(1 << 20);

    public Upload Incoming { get; } = new(1 << 20, TimeSpan.FromHours(1), TimeProvider.System);

    public Download Outgoing { get; } = new(TimeSpan.FromHours(1), TimeProvider.System);

    /// <summary>Both are open.</summary>
    public (Task In, Task Out) Open(CancellationToken stop) => (
        Incoming.RunAsync(Disk, () => true, new Progress<double>(), stop), Outgoing.RunAsync(Disk, Disk.SizeBytes, () => true, stop));

    public List<UploadRequest> Announced { get; } = [];

    public Task<TransferReply> BeginUploadAsync(UploadRequest request)
    {
        Announced.Add(request);
        return Task.FromResult(Get("in"));
    }

    public Task<TransferReply> BeginDownloadAsync(string reference, string? request, string? since = null) => Task.FromResult(Get("out"));

    public Task<DepartureReply> BeginDepartureAsync(DepartureRequest request, string? mover = null) =>
        Task.FromResult(new DepartureReply(request.From, null, 0, []));

    /// <summary>No task is a mover's.</summary>
    public void RequireOwn(string task, string mover) => throw new Refusal(RefusalCode.Denied, $"'{mover}' did not begin {task}.");

    public Task<DelegationReply> DelegateAsync(string transfer, DelegationRequest request) =>
        throw Refusal.Conflict("only the SPM can move the data of this transfer.");

    public Departure Departure(string transfer) => throw Refusal.NotFound("no such departure");

    public TransferReply Get(string transfer) => new(
        transfer, "upload", "v", "running", Incoming.SizeBytes, Incoming.Progress.ReceivedBytes, [.. Incoming.Progress.Missing.Select(gap => new RangeReply(gap.OffsetBytes, gap.LengthBytes))]);

    public Upload Upload(string transfer) => transfer == "in" ? Incoming : throw Refusal.NotFound("no such upload");

    public Download Download(string transfer) => transfer == "out" ? Outgoing : throw Refusal.NotFound("no such download");

    public Task<VolumeReply> FinishAsync(string transfer)
    {
        if (transfer == "out")
        {
            Outgoing.Finish();
        }
        else
        {
            Incoming.Finish();
        }
        return Task.FromResult(ScriptedNode.Volume);
    }
}
