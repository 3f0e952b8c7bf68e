namespace OvirtSpm.Walk.Hosts;

/// <summary>Where one disk of a <see cref="Vm"/> is on the PCI bus, and where its queue and requests are in the guest's memory.</summary>
sealed record VirtioSlot(int Number)
{
    /// <summary>The sequence number of the request that the guest's CPU should submit.</summary>
    public int Mailbox => 0x500 + 2 * Number;

    public int Header => 0x600 + 0x40 * Number;

    public int Range => Header + 0x10;

    public int Status => Header + 0x20;

    public int Descriptors => 0x8000 + 0x3000 * Number;

    public int UsedIndex => Descriptors + 0x2002;

    public int ReadBuffer => 8 * MiB + Vm.MaxBlocks * BlockBytes * Number;

    public int PciSlot => 4 + Number;

    int AvailableIndex => Descriptors + 0x1002;

    int Ports => 0xC000 + 0x100 * Number;

    /// <param name="printed">The options that the activation printed. They end with the device.</param>
    public string Options(string printed, bool hasIoThread) =>
        hasIoThread ? $"-object iothread,id=io{Number} {printed},addr={PciSlot},iothread=io{Number}" : $"{printed},addr={PciSlot}";

    /// <summary>Real-mode code that submits the request in the mailbox, if it is new.</summary>
    public byte[] NotifyCode() =>
    [
        0xA1, .. Word(Mailbox),               // mov ax,[Mailbox]
        0x3B, 0x06, .. Word(AvailableIndex),  // cmp ax,[AvailableIndex]
        0x74, 0x09,                           // je end
        0xA3, .. Word(AvailableIndex),        // mov [AvailableIndex],ax
        0xBA, .. Word(Ports + 0x10),          // mov dx,Ports+0x10
        0x31, 0xC0,                           // xor ax,ax
        0xEF,                                 // out dx,ax: notify queue 0
    ];

    /// <summary>The qtest commands that start the device.</summary>
    public string[] SetupCommands()
    {
        var configuration = 0x80000000L + (PciSlot << 11);
        return
        [
            // PCI: the I/O ports, bus master.
            $"outl 0xcf8 {configuration + 0x10}", $"outl 0xcfc {Ports + 1}", $"outl 0xcf8 {configuration + 4}", "outw 0xcfc 5",
            // virtio: the features flush, discard and write zeroes; the queue's page; driver ready.
            $"outb {Ports + 0x12} 3", $"outl {Ports + 4} 0x6200", $"outl {Ports + 8} {Descriptors / 4096}", $"outb {Ports + 0x12} 7",
        ];
    }

    static byte[] Word(int value) => BitConverter.GetBytes((ushort)value);
}
