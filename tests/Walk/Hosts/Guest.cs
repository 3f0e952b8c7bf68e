namespace OvirtSpm.Walk.Hosts;

/// <summary>Writes, zeroes, discards and verifies ranges of a disk in changing sizes, and keeps the disk's model up to date.</summary>
/// <remarks>A <see cref="Vm"/> with several disks has one of these for each.</remarks>
sealed class Guest(Disk disk, Vm vm, VirtioSlot slot, Random random, bool discards)
{
    static int requests;

    volatile Activity activity;
    Action? breakBlock;
    ushort sequence;

    enum Activity { Working, Finishing, Idle }

    public static int Requests => requests;

    public Vm Vm { get; set; } = vm;

    public VirtioSlot Slot => slot;

    /// <summary>While set, the guest outlives its QEMU process.</summary>
    public bool IsMigrating { get; set; }

    /// <summary>The time between two requests.</summary>
    public TimeSpan Pause { get; init; } = TimeSpan.FromMilliseconds(40);

    public bool HasEnded { get; private set; }

    public bool IsIdle => activity == Activity.Idle;

    public void Resume() => activity = Activity.Working;

    /// <summary>The guest becomes idle after one more write, which proves that it is not paused.</summary>
    public void Idle() => activity = Activity.Finishing;

    /// <summary>Makes the guest write a block with <see cref="LunView.BadStamp"/>, and read it again after an action.</summary>
    public void ReadBadBlock(Action afterWrite) => breakBlock = afterWrite;

    public void Run()
    {
        Retry.Try(() =>
        {
            for (var (count, maxBlocks) = (0, 0); !Vm.HasExited || IsMigrating; Thread.Sleep(Pause))
            {
                if (Interlocked.Exchange(ref breakBlock, null) is { } afterWrite)
                {
                    var block = random.Next(disk.Content.SizeBytes / BlockBytes);
                    Perform(Vm.Request.Write, block, 1, LunView.BadStamp);
                    afterWrite();
                    Perform(Vm.Request.Read, block, 1, 0);
                }
                if (activity is not Activity.Idle and var current)
                {
                    maxBlocks = count++ % 16 == 0 ? random.Pick([4, 16, 32, 64, 256, Vm.MaxBlocks]) : maxBlocks;
                    Access(random.OneIn(2) ? maxBlocks : random.Next(maxBlocks) + 1, mustWrite: current == Activity.Finishing);
                    if (current == Activity.Finishing)
                    {
                        activity = Activity.Idle;
                    }
                }
            }
        });
        Fault.Unless(Vm.WasStopped, $"{Vm.Name}, the guest of {disk.Name}, exited: {Vm.Log}");
        HasEnded = true;
    }

    void Access(int count, bool mustWrite)
    {
        var first = random.Next(disk.Content.SizeBytes / BlockBytes - count + 1) & (random.OneIn(2) ? ~15 : ~0);
        var request = mustWrite ? Vm.Request.Write : random.Next(10) switch
        {
            < 2 => Vm.Request.Read,
            < 3 when discards => Vm.Request.Zero,
            < 6 when discards => Vm.Request.Discard,
            _ => Vm.Request.Write,
        };
        Perform(request, first, count, request == Vm.Request.Write ? 1 + random.Next(Vm.Stamps - count) : 0);
    }

    void Perform(Vm.Request request, int first, int count, int stamp)
    {
        Interlocked.Increment(ref requests);
        File.AppendAllText($"logs/{disk.Id}.io", $"{DateTime.UtcNow:HH:mm:ss.fff} {request} {first}+{count} {stamp}\n");
        if (request == Vm.Request.Read)
        {
            var difference = disk.Content.Compare(Submit(request, first, count), first);
            Fault.Unless(difference is null, $"the guest of {disk.Name} read wrong data: {difference}");
            return;
        }
        disk.Change(content => content.Write(first, count, stamp, isCertain: false));
        Submit(request, first, count, stamp);
        Submit(Vm.Request.Flush);
        // A discard is only a hint.
        if (request != Vm.Request.Discard)
        {
            disk.Change(content => content.Write(first, count, stamp));
        }
    }

    byte[] Submit(Vm.Request request, int first = 0, int count = 0, int stamp = 0)
    {
        for (sequence++; ;)
        {
            var used = Vm;
            try
            {
                return used.Submit(slot, sequence, request, first, count, stamp);
            }
            catch (Retry) when (IsMigrating || Vm != used)
            {
                Thread.Sleep(50);
            }
        }
    }
}
