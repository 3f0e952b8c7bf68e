using System.Runtime.InteropServices;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.Walk.Hosts;

/// <summary>One host's FUSE mount of the LUN files. Its locks are local to the host, and its I/O can be slow, fail or hang.</summary>
sealed class LunView
{
    /// <summary>The stamp of the blocks that <see cref="HasBadBlocks"/> makes unreadable. Ordinary writes stop short of it.</summary>
    public const ushort BadStamp = Vm.Stamps;

    static readonly ushort[] badSector = [.. Enumerable.Repeat(BadStamp, 256)];

    readonly List<LunRequest> held = [];
    PathState state;
    volatile int writes, badReads;

    public LunView(string mountPoint) =>
        Mount = new FuseLuns(mountPoint, [.. Pool.Luns.Select(lun => $"luns/{lun}")], Serve, isAsync: false);

    public enum PathState { Up, Failing, Hanging }

    public FuseLuns Mount { get; }

    public int Writes => writes;

    /// <summary>While set, reads of some blocks fail, and all other I/O works.</summary>
    public bool HasBadBlocks { get; set; }

    public int BadReads => badReads;

    /// <summary>Hanging requests complete or fail according to the new state.</summary>
    public void Set(PathState next)
    {
        lock (held)
        {
            var waiting = held.ToList();
            held.Clear();
            state = next;
            waiting.ForEach(Serve);
        }
    }

    void Serve(LunRequest request)
    {
        lock (held)
        {
            switch (state)
            {
                case PathState.Hanging:
                    held.Add(request);
                    break;
                case PathState.Failing:
                    request.Fail();
                    break;
                default:
                    writes += request.IsRead ? 0 : 1;
                    request.Complete(IsUnreadable);
                    break;
            }
        }
    }

    bool IsUnreadable(ReadOnlySpan<byte> data)
    {
        var isBad = HasBadBlocks && MemoryMarshal.Cast<byte, ushort>(data).IndexOf(badSector) >= 0;
        badReads += isBad ? 1 : 0;
        return isBad;
    }
}
