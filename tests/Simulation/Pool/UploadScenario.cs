using OvirtSpm.Contracts;
using OvirtSpm.Coordination;

namespace OvirtSpm.Simulation.Pool;

/// <summary>R55: a host writes an upload in place of the SPM, and one of its writes lands long after the upload has ended.</summary>
/// <remarks>Meanwhile a guest writes to a new volume. C3 and C6 object if the upload's extents were freed too early.</remarks>
internal sealed class UploadScenario(PoolWorld world, UploadFault fault)
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    /// <summary>Long enough for a failover, or for a killed host to rejoin.</summary>
    private readonly TimeSpan recovery = world.Timing.FailoverBound + world.Timing.JoinHeld + Minute;

    /// <summary>Successive seeds go through all faults.</summary>
    public static UploadFault FaultOf(ulong seed) => (UploadFault)(seed % (ulong)Enum.GetValues<UploadFault>().Length);

    public void Run()
    {
        world.RunUntil(w => w.Leader is not null && w.Hosts.All(host => host.Node?.Membership.IsValid == true), recovery, "an SPM");
        var spm = world.Leader!;
        var writer = world.Hosts.First(host => host != spm);
        var isRaw = world.Choice.Pick(2, "the upload's format") == 0;
        var upload = new SimUpload(world, spm, writer, isRaw);
        world.Trace(0, $"host {writer.Id} uploads {upload.Volume[..8]}, {(isRaw ? "raw" : "cow")}; fault: {fault}");
        upload.Begin();
        world.RunUntil(_ => upload.IsOpen, Minute, "the upload's volume");
        var late = WriteUntilOneHangs(upload, writer);
        if (fault == UploadFault.None)
        {
            Complete(upload);
            return;
        }

        Strike(upload, spm, writer);
        var guest = WriteAnotherVolume(writer);
        if (fault != UploadFault.WriterReset)
        {
            Demand(writer.Path.Out.Contains(late), "the write was meant to hang until another volume had been written");
            var isKept = world.Group.Find(upload.Volume) is not null;
            Demand(isKept == (fault != UploadFault.EntryLate), "the unfinished volume must stay exactly while a map lists it");
        }

        world.GuestPauseMilliseconds = 20_000;
        world.RunUntil(_ => !writer.Path.Out.Contains(late), late.Held, "the end of the late write");
        world.RunUntil(
            w => w.Group.Find(upload.Volume) is null && w.Leader?.LeadingTerm is { Journal.Open.IsEmpty: true }, recovery,
            "C8: the removal of the unfinished volume");
        var (written, survives) = (guest.Written, fault is not (UploadFault.WriterKilled or UploadFault.WriterReset));
        world.RunUntil(_ => upload.WriterHasEnded || !survives, Minute, "the end of the writer's work");
        world.RunUntil(_ => guest.Written > written, 10 * Minute, "the guest's next write");
        Demand(!upload.IsAcknowledged, "an incomplete upload was acknowledged");
    }

    private SimIo WriteUntilOneHangs(SimUpload upload, PoolHost writer)
    {
        SimIo? late = null;
        var cluster = world.Choice.Pick(SimUpload.Clusters, "the cluster whose write hangs");
        var map = world.Places.Spm + world.Domain.Layout.MapOffsetBytes(writer.Id, 0);
        var issuing = writer.Path.Issuing!;
        writer.Path.Issuing = io =>
        {
            issuing(io);
            // A writer that takes no entry has its data held instead.
            if (late is null && (upload.Writes(io, cluster) || fault == UploadFault.EntryLate && io.Offset == map))
            {
                (late, io.Held) = (io, HangTime());
            }
        };
        upload.Write();
        world.RunUntil(_ => late is not null, Minute, "the write that hangs");
        return late!;
    }

    /// <summary>A slow write outlasts the idle limit, and so shows that the writer's reports keep the upload open.</summary>
    private TimeSpan HangTime() => fault switch
    {
        UploadFault.None => 2 * SimUpload.IdleLimit,
        UploadFault.SpmKilled => recovery + (2 * Minute),
        _ => 2 * Minute,
    };

    private void Complete(SimUpload upload)
    {
        world.RunUntil(_ => upload.WriterHasEnded, HangTime() + Minute, "the complete image");
        upload.Finish();
        world.RunUntil(_ => upload.SpmHasEnded, Minute, "the upload's answer");
        Demand(upload is { IsAcknowledged: true, IsStored: true }, "an upload without a fault did not store its data");
    }

    /// <summary>Returns when an SPM has had time to roll the upload back.</summary>
    private void Strike(SimUpload upload, PoolHost spm, PoolHost writer)
    {
        world.RunFor(TimeSpan.FromMilliseconds(world.Choice.Pick(3000, "until the fault")));
        switch (fault)
        {
            case UploadFault.SpmKilled:
                // Its next life clears its own entry, so that only the writer's protects the extents.
                spm.Kill();
                spm.RestartAfter(TimeSpan.FromSeconds(1));
                world.RunUntil(w => w.Leader is not null && spm.Node?.Membership.IsValid == true, recovery, "the next SPM");
                break;
            case UploadFault.WriterKilled:
                writer.Kill();
                writer.RestartAfter(TimeSpan.FromSeconds(1));
                break;
            case UploadFault.WriterReset:
                writer.Reset();
                writer.RestartAfter(Minute);
                break;
            default:
                upload.Cancel();
                break;
        }

        world.RunUntil(_ => upload.SpmHasEnded || fault == UploadFault.SpmKilled, Minute, "the end of the upload");
        world.RunFor(TimeSpan.FromSeconds(20));
    }

    private SimGuest WriteAnotherVolume(PoolHost writer)
    {
        const long SizeBytes = 128L << 20;
        var (volume, host) = ($"{RandomIdentity.Guid(world.Choice)}", world.Hosts.Last(other => other != writer));
        Demand(FailoverScenario.Ask(world, new CreateVolumeRequest(volume, null, SizeBytes, "raw", null)) is null, "no volume was created");
        world.Book.Acknowledge(volume, SizeBytes, isNew: true);
        world.GuestPauseMilliseconds = 100;
        Demand(FailoverScenario.Try(world, host, () => host.ActivateAsync(volume)) is null, "the other volume was not activated");
        var guest = host.GuestOf(volume);
        world.RunUntil(_ => guest.Written >= 10, Minute, "the guest's writes");
        return guest;
    }

    private void Demand(bool holds, string otherwise)
    {
        if (!holds)
        {
            world.Fail($"R55: {otherwise}");
            world.RunFor(TimeSpan.Zero);
        }
    }
}
