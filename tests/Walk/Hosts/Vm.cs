using System.Diagnostics;
using System.Runtime.InteropServices;

namespace OvirtSpm.Walk.Hosts;

/// <summary>A QEMU process with a minimal driver for its virtio disk (legacy interface).</summary>
/// <remarks>
/// A request is placed in guest memory through the qtest socket. The guest's CPU submits it at the next timer tick, so a paused guest
/// issues no I/O, an error pauses the guest, and a pending request migrates with it.
/// </remarks>
sealed class Vm
{
    public const int Stamps = 1536, MaxBlocks = 1024;

    const int Mailbox = 0x500, Header = 0x600, Range = 0x610, Status = 0x620, Descriptors = 0x8000, UsedIndex = 0xA002;
    const int Patterns = MiB, ReadBuffer = 8 * MiB, SectorsPerBlock = BlockBytes / 512;

    static int started;

    readonly Process process;
    readonly int powerCuts;
    LineSocket qtest = null!;
    bool isStopped;

    /// <param name="disk">The options that the activation printed.</param>
    public Vm(Host host, string disk, bool isIncoming)
    {
        (Host, powerCuts, Number) = (host, host.PowerCuts, Interlocked.Increment(ref started));
        process = host.StartLogged(Name,
        [
            "qemu-system-x86_64", "-nodefaults", "-display", "none", "-accel", "tcg,tb-size=1", "-cpu", "486", "-m", "16",
            "-bios", "tmp/firmware", "-device", $"loader,file=tmp/patterns,addr={Patterns},force-raw=on",
            "-qmp", $"unix:{Qmp},server=on,wait=off", "-qmp", $"unix:{Qmp}.own,server=on,wait=off",
            "-qtest", $"unix:{Qmp}.test,server=on,wait=off", "-qtest-log", "none", .. $"{disk},addr=4".Split(' '),
            .. isIncoming ? ["-incoming", "defer"] : new[] { "-S" },
        ]);
        Retry.Until($"{Name} starts", () => HasExited || Retry.Try(() => qtest = new LineSocket($"{Qmp}.test")) is null);
        Retry.Unless(Retry.Try(() => Execute("query-status")) is null, $"{Name} did not start: {Log}");
        if (!isIncoming)
        {
            Boot();
        }
    }

    public enum Request { Read = 0, Write = 1, Flush = 4, Discard = 11, Zero = 13 }

    public Host Host { get; }

    public int Number { get; }

    public string Name => $"vm{Number}";

    public string Qmp => $"{Host.Home}/{Name}";

    public bool HasExited => process.HasExited;

    /// <summary>Whether the walk has ended this process.</summary>
    public bool WasStopped => isStopped || Host.PowerCuts != powerCuts;

    public string State => Execute("query-status")["return"].Text("status");

    public string Log => File.Exists($"logs/{Host}-{Name}.log") ? File.ReadAllText($"logs/{Host}-{Name}.log") : "";

    public static void WriteFirmware()
    {
        byte[] code =
        [
            0xBC, 0x00, 0x70,        // mov sp,0x7000
            0xA1, 0x00, 0x05,        // mov ax,[Mailbox]
            0x3B, 0x06, 0x02, 0x90,  // cmp ax,[0x9002]: the index of the available ring
            0x74, 0x09,              // je idle
            0xA3, 0x02, 0x90,        // mov [0x9002],ax
            0xBA, 0x10, 0xC0,        // mov dx,0xc010
            0x31, 0xC0,              // xor ax,ax
            0xEF,                    // out dx,ax: notify queue 0
            0xFB, 0xF4,              // idle: sti; hlt. The timer's vector points to the first instruction
        ];
        byte[] reset = [0xEA, 0x00, 0x00, 0x00, 0xF0, .. new byte[11]];  // jmp 0xf000:0
        File.WriteAllBytes("tmp/firmware", [.. code, .. new byte[0xFFF0 - code.Length], .. reset]);
        File.WriteAllBytes("tmp/patterns", Content.Zeros(Stamps * BlockBytes).Write(0, Stamps, stamp: 1).ToBytes());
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
    public byte[] Submit(ushort sequence, Request request, int firstBlock, int count, int stamp)
    {
        const int HasNext = 1, DeviceWrites = 2, MayUnmap = 1;
        if (Peek($"readw {Mailbox}") != sequence)
        {
            var (sector, bytes) = (firstBlock * SectorsPerBlock, count * BlockBytes);
            var (address, length, flags) = request switch
            {
                Request.Read => (ReadBuffer, bytes, DeviceWrites),
                Request.Write => (Patterns + (stamp - 1) * BlockBytes, bytes, 0),
                _ => (Range, 16, 0),
            };
            Poke(Header, [(int)request, 0, sector, 0, sector, 0, count * SectorsPerBlock, request == Request.Zero ? MayUnmap : 0, -1]);
            Poke(Descriptors,
            [
                Header, 0, 16, HasNext | (request == Request.Flush ? 2 : 1) << 16,
                address, 0, length, flags | HasNext | 2 << 16,
                Status, 0, 1, DeviceWrites,
            ]);
            Send($"writew {Mailbox} {sequence}");
        }
        do
        {
            Thread.Sleep(25);
        }
        while (Peek($"readw {UsedIndex}") != sequence);
        Fault.Unless(Peek($"readb {Status}") == 0 || WasStopped, $"{Name} got an I/O error: {request} of {count} blocks at {firstBlock}");
        var data = request == Request.Read ? Send($"b64read {ReadBuffer} {count * BlockBytes}") : "";
        // The reply is truncated if QEMU was killed.
        Retry.Unless(Peek($"readb {Status}") == 0, "QEMU is exiting");
        return Convert.FromBase64String(data);
    }

    void Boot()
    {
        string[] commands =
        [
            // PCI slot 4: I/O ports at 0xc000, bus master.
            "outl 0xcf8 0x80002010", "outl 0xcfc 0xc001", "outl 0xcf8 0x80002004", "outw 0xcfc 5",
            // virtio: the features flush, discard and write zeroes; the queue's page; driver ready.
            "outb 0xc012 3", "outl 0xc004 0x6200", $"outl 0xc008 {Descriptors / 4096}", "outb 0xc012 7",
            // Interrupt controller: only the timer, at vector 8, with automatic end of interrupt.
            "outb 0x20 0x11", "outb 0x21 8", "outb 0x21 4", "outb 0x21 3", "outb 0x21 0xfe", "writel 0x20 0xf0000000",
            // Timer: 36 Hz.
            "outb 0x43 0x34", "outb 0x40 0", "outb 0x40 0x80",
        ];
        Array.ForEach(commands, command => Send(command));
        Execute("cont");
    }

    JsonNode Execute(string command)
    {
        using var monitor = new LineSocket($"{Qmp}.own");
        monitor.Request("""{"execute":"qmp_capabilities"}""", "{\"return");
        return JsonNode.Parse(monitor.Request($$"""{"execute":"{{command}}"}""", "{\"return", "{\"error"))!;
    }

    string Send(string command) => qtest.Request(command, "OK")[2..].Trim();

    long Peek(string command) => Convert.ToInt64(Send(command), 16);

    void Poke(int address, ReadOnlySpan<int> words) =>
        Send($"write {address} {words.Length * sizeof(int)} 0x{Convert.ToHexString(MemoryMarshal.AsBytes(words))}");
}
