using System.Runtime.InteropServices;
using static OvirtSpm.Linux.Rings.RingAbi;

namespace OvirtSpm.Linux.Rings;

/// <summary>The submission and completion queues of one io_uring. Only the thread that created them may use them.</summary>
sealed unsafe class RingQueues : IDisposable
{
    const int Entries = 128;

    readonly int descriptor;
    readonly Parameters layout;
    readonly byte* shared;
    readonly Submission* submissions;

    /// <param name="plain">Use only the features of Linux 5.12.</param>
    /// <exception cref="IOException">io_uring is missing, too old or disabled.</exception>
    public RingQueues(bool plain)
    {
        // With DEFER_TASKRUN, completions do not interrupt this thread. Such a ring cannot be polled on Linux 6.1.
        descriptor = plain ? -1 : SetUp(IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN, IORING_FEAT_NO_IOWAIT, out layout);
        IsModern = descriptor >= 0;
        // R25: require Linux 5.12, from which io_uring's workers are threads of this process, and stop and die with it.
        descriptor = IsModern ? descriptor : SetUp(0, IORING_FEAT_NATIVE_WORKERS, out layout);
        if (descriptor < 0)
        {
            throw new IOException(-descriptor == Errno.EOPNOTSUPP ? "io_uring requires Linux 5.12 or later"
                : $"the kernel refuses io_uring: {Errno.Text(-descriptor)}");
        }
        try
        {
            shared = Map(SharedBytes, IORING_OFF_SQ_RING);
            submissions = (Submission*)Map(SubmissionBytes, IORING_OFF_SQES);
        }
        catch (IOException)
        {
            Dispose();
            throw;
        }
        for (var place = 0u; place < layout.Submissions; place++)
        {
            Word(layout.SubmissionOrderAt + (place * sizeof(uint))) = place;
        }
    }

    /// <summary>Whether the ring uses IORING_ENTER_NO_IOWAIT and IORING_RECVSEND_POLL_FIRST (Linux 6.15 or later).</summary>
    public bool IsModern { get; }

    nuint SharedBytes => Math.Max(layout.SubmissionOrderAt + (layout.Submissions * sizeof(uint)), layout.CompletionsAt + (layout.Completions * (uint)sizeof(Completion)));

    nuint SubmissionBytes => layout.Submissions * (uint)sizeof(Submission);

    uint Unsubmitted => Word(layout.SubmissionTailAt) - Volatile.Read(ref Word(layout.SubmissionHeadAt));

    /// <summary>Queues an entry for the next <see cref="Submit"/> or <see cref="Wait"/>.</summary>
    public void Add(in Submission submission)
    {
        while (Unsubmitted == layout.Submissions)
        {
            Submit();
        }
        ref var tail = ref Word(layout.SubmissionTailAt);
        submissions[tail % layout.Submissions] = submission;
        Volatile.Write(ref tail, tail + 1);
    }

    public bool TryTake(out Completion completion)
    {
        ref var head = ref Word(layout.CompletionHeadAt);
        if (head == Volatile.Read(ref Word(layout.CompletionTailAt)))
        {
            completion = default;
            return false;
        }
        completion = ((Completion*)(shared + layout.CompletionsAt))[head % layout.Completions];
        Volatile.Write(ref head, head + 1);
        return true;
    }

    public void Submit()
    {
        if (Unsubmitted > 0)
        {
            Enter(0, 0);
        }
    }

    /// <summary>Submits, and waits for a completion; a signal may end the wait earlier.</summary>
    /// <param name="forDevice">
    /// Account the wait as iowait. If every wait counted, a host with idle guests would appear to be waiting for its disks.
    /// </param>
    public void Wait(bool forDevice)
    {
        if (forDevice || IsModern)
        {
            Enter(1, IORING_ENTER_GETEVENTS | (forDevice ? 0 : IORING_ENTER_NO_IOWAIT));
            return;
        }
        Enter(0, IORING_ENTER_GETEVENTS);
        var ring = new Polled { Descriptor = descriptor, Events = POLLIN };
        Libc.poll(&ring, 1, Unsubmitted > 0 ? 0 : Timeout.Infinite);
    }

    public void Dispose()
    {
        if (shared is not null)
        {
            Libc.munmap(shared, SharedBytes);
        }
        if (submissions is not null)
        {
            Libc.munmap(submissions, SubmissionBytes);
        }
        Libc.close(descriptor);
    }

    /// <returns>The descriptor, or a negative errno.</returns>
    static int SetUp(uint flags, uint feature, out Parameters layout)
    {
        var asked = new Parameters { Flags = flags };
        var ring = (int)Libc.syscall(SYS_io_uring_setup, Entries, (nint)(&asked), 0, 0, 0, 0);
        layout = asked;
        if (ring < 0)
        {
            return -Marshal.GetLastPInvokeError();
        }
        if ((asked.Features & feature) != 0)
        {
            return ring;
        }
        Libc.close(ring);
        return -Errno.EOPNOTSUPP;
    }

    void Enter(int completions, uint flags)
    {
        if (Libc.syscall(SYS_io_uring_enter, descriptor, (nint)Unsubmitted, completions, (nint)flags, 0, 0) >= 0)
        {
            return;
        }
        switch (Marshal.GetLastPInvokeError())
        {
            case Errno.EINTR:
                break;
            case Errno.EAGAIN or Errno.EBUSY or Errno.ENOMEM:
                // The kernel is short of resources. Unsubmitted entries stay queued for the next call.
                Thread.Sleep(1);
                break;
            case var errno:
                // R8: the writes in flight cannot be tracked after this, so abort. The restarted node waits for them (R7).
                Environment.FailFast($"io_uring_enter failed: {Errno.Text(errno)}. Set \"ring\": false in the node's settings.");
                break;
        }
    }

    byte* Map(nuint lengthBytes, long which) => Libc.mmap(null, lengthBytes, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, which) is var start and not -1
        ? (byte*)start
        : throw new IOException($"the queues of an io_uring cannot be mapped: {Errno.Text(Marshal.GetLastPInvokeError())}");

    ref uint Word(uint offsetBytes) => ref *(uint*)(shared + offsetBytes);
}
