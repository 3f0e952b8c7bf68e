using System.Diagnostics;
using System.Runtime.InteropServices;

namespace OvirtSpm.Walk.Hosts;

/// <summary>A QEMU process with a minimal driver for one or two virtio disks (legacy interface).</summary>
/// <remarks>
/// A request is placed in guest memory through the qtest socket. The guest's CPU submits it at the next timer tick, so a paused guest
/// issues no I/O, an error pauses the guest, and a pending request migrates with it.
/// </remarks>
sealed class Vm
{
    public const int Stamps = 1536, MaxBlocks = 1024, MaxDisks = 2;

    const int Patterns = MiB, SectorsPerBlock = BlockBytes / 512;

    static int started;

    readonly Process process;
    readonly int powerCuts;
    LineSocket qtest = null!;
    bool isStopped;

    /// <param name="start">Returns its QEMU.</param>
    public Vm(Host host, int number, bool hasIoThreads, Func<Vm, Process> start)
    {
        (Host, powerCuts, Number, HasIoThreads) = (host, host.PowerCuts, number, hasIoThreads);
        process = start(this);
        Retry.Until($"{Name} starts", () => HasExited || Retry.Try(() => qtest = new LineSocket($"{Qmp}.test")) is null);
        Retry.Unless(qtest is not null, $"{Name} did not start: {Log}");
    }

    public enum Request { Read = 0, Write = 1, Flush = 4, Discard = 11, Zero = 13 }

    public Host Host { get; }

    public int Number { get; }

    public bool HasIoThreads { get; }

    public string Name => NameOf(Number);

    public string Qmp => Host.Libvirt is null ? $"{Host.Home}/{Name}" : $"{Host.Home}/run/guests/{Name}";

    public bool HasExited => process.HasExited;

    /// <summary>Whether the walk has ended this process.</summary>
    public bool WasStopped => isStopped || Host.PowerCuts != powerCuts;

    /// <summary>Whether its host was cut off from the NFS server for longer than the server's lease.</summary>
    public bool MayHaveLostLocks { get; set; }

    public string State => Host.Libvirt?.StateOf(Name) ?? Execute("query-status")["return"].Text("status");

    public string Log => File.Exists(LogFile) ? File.ReadAllText(LogFile) : "";

    string LogFile => Host.Libvirt is null ? $"logs/{Host}-{Name}.log" : $"logs/{Host}-libvirt/qemu/{Name}.log";

    public static int NextNumber() => Interlocked.Increment(ref started);

    public static string NameOf(int number) => $"vm{number}";

    /// <summary>What QEMU needs for the driver, besides the firmware.</summary>
    public static string[] DriverOptions(string qmp) =>
    [
        "-device", $"loader,file={Path.GetFullPath("tmp/patterns")},addr={Patterns},force-raw=on",
        "-qtest", $"unix:{qmp}.test,server=on,wait=off", "-qtest-log", "none",
    ];

    /// <summary>Starts QEMU without a manager.</summary>
    /// <param name="disks">The options that the activation of each disk printed.</param>
    public static Vm Start(Host host, IReadOnlyList<string> disks, bool hasIoThreads, bool isIncoming)
    {
        var vm = new Vm(host, NextNumber(), hasIoThreads, vm => host.StartLogged(vm.Name,
        [
            "qemu-system-x86_64", "-nodefaults", "-display", "none", "-accel", "tcg,tb-size=1", "-cpu", "486", "-m", "16",
            "-bios", "tmp/firmware", "-qmp", $"unix:{vm.Qmp},server=on,wait=off", "-qmp", $"unix:{vm.Qmp}.own,server=on,wait=off",
            .. DriverOptions(vm.Qmp),
            .. disks.SelectMany((disk, number) => new VirtioSlot(number).Options(disk, hasIoThreads).Split(' ')),
            .. isIncoming ? ["-incoming", "defer"] : new[] { "-S" },
        ]));
        Retry.Unless(Retry.Try(() => vm.Execute("query-status")) is null, $"{vm.Name} did not start: {vm.Log}");
        if (!isIncoming)
        {
            vm.Boot(disks.Count);
            vm.Execute("cont");
        }
        return vm;
    }

    public static void WriteFirmware()
    {
        byte[] code =
        [
            0xBC, 0x00, 0x70,        // mov sp,0x7000
            .. Enumerable.Range(0, MaxDisks).SelectMany(number => new VirtioSlot(number).NotifyCode()),
            0xFB, 0xF4,              // sti; hlt. The timer's vector points to the first instruction
        ];
        byte[] reset = [0xEA, 0x00, 0x00, 0x00, 0xF0, .. new byte[11]];  // jmp 0xf000:0
        File.WriteAllBytes("tmp/firmware", [.. code, .. new byte[0xFFF0 - code.Length], .. reset]);
        File.WriteAllBytes("tmp/patterns", Content.Zeros(Stamps * BlockBytes).Write(0, Stamps, stamp: 1).ToBytes());
    }

    /// <summary>Prepares the devices of a guest that has not run yet.</summary>
    public void Boot(int disks)
    {
        string[] commands =
        [
            .. Enumerable.Range(0, disks).SelectMany(number => new VirtioSlot(number).SetupCommands()),
            // Interrupt controller: only the timer, at vector 8, with automatic end of interrupt.
            "outb 0x20 0x11", "outb 0x21 8", "outb 0x21 4", "outb 0x21 3", "outb 0x21 0xfe", "writel 0x20 0xf0000000",
            // Timer: 36 Hz.
            "outb 0x43 0x34", "outb 0x40 0", "outb 0x40 0x80",
        ];
        Array.ForEach(commands, command => Send(command));
    }

    public void Stop(int signal)
    {
        isStopped = true;
        Transcript.Add($"# kill -{signal} {Name} on {Host}");
        process.Signal(signal);
        Retry.Until($"{Name} exits", () => HasExited);
    }

    /// <summary>Can be repeated with the same sequence number on the destination of a migration.</summary>
    /// <returns>The data of a read.</returns>
    public byte[] Submit(VirtioSlot slot, ushort sequence, Request request, int firstBlock, int count, int stamp)
    {
        const int HasNext = 1, DeviceWrites = 2, MayUnmap = 1;
        if (Peek($"readw {slot.Mailbox}") != sequence)
        {
            var (sector, bytes) = (firstBlock * SectorsPerBlock, count * BlockBytes);
            var (address, length, flags) = request switch
            {
                Request.Read => (slot.ReadBuffer, bytes, DeviceWrites),
                Request.Write => (Patterns + (stamp - 1) * BlockBytes, bytes, 0),
                _ => (slot.Range, 16, 0),
            };
            Poke(slot.Header,
                [(int)request, 0, sector, 0, sector, 0, count * SectorsPerBlock, request == Request.Zero ? MayUnmap : 0, -1]);
            Poke(slot.Descriptors,
            [
                slot.Header, 0, 16, HasNext | (request == Request.Flush ? 2 : 1) << 16,
                address, 0, length, flags | HasNext | 2 << 16,
                slot.Status, 0, 1, DeviceWrites,
            ]);
            Send($"writew {slot.Mailbox} {sequence}");
        }
        do
        {
            Thread.Sleep(25);
        }
        while (Peek($"readw {slot.UsedIndex}") != sequence);
        Fault.Unless(Peek($"readb {slot.Status}") == 0 || WasStopped,
            $"{Name} got an I/O error: {request} of {count} blocks at {firstBlock}");
        var data = request == Request.Read ? Send($"b64read {slot.ReadBuffer} {count * BlockBytes}") : "";
        // The reply is truncated if QEMU was killed.
        Retry.Unless(Peek($"readb {slot.Status}") == 0, "QEMU is exiting");
        return Convert.FromBase64String(data);
    }

    JsonNode Execute(string command)
    {
        using var monitor = new LineSocket($"{Qmp}.own");
        monitor.Request("""{"execute":"qmp_capabilities"}""", "{\"return");
        return JsonNode.Parse(monitor.Request($$"""{"execute":"{{command}}"}""", "{\"return", "{\"error"))!;
    }

    string Send(string command)
    {
        lock (qtest)
        {
            return qtest.Request(command, "OK")[2..].Trim();
        }
    }

    long Peek(string command) => Convert.ToInt64(Send(command), 16);

    void Poke(int address, ReadOnlySpan<int> words) =>
        Send($"write {address} {words.Length * sizeof(int)} 0x{Convert.ToHexString(MemoryMarshal.AsBytes(words))}");
}
