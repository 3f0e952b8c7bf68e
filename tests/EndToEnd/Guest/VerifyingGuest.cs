using System.Buffers.Binary;

namespace OvirtSpm.EndToEnd.Guest;

/// <summary>Boot code that writes numbered blocks to its disks in turn, and before each reads back the one of 613 writes ago.</summary>
/// <remarks>
/// Write n fills 4 KiB of disk n mod D with the number n + 1; after 1024 writes to a disk the places come round again. SeaBIOS asks for no
/// write cache, so what is acknowledged is durable. On the serial port: '.' a write, 'X' wrong bytes, '!' an error.
/// At 7D00h: u32 n, u32 D; at 7D10h the disk address packet.
/// <para>
/// SeaBIOS polls for the completion of a request, which would take the CPU from the node that serves it. So the serial port's interrupt
/// is always pending, and its handler halts until the next timer tick whenever interrupts are enabled. That gives 50 to 70 writes a second.
/// </para>
/// </remarks>
internal static class VerifyingGuest
{
    public const int BlockBytes = 4096, Places = 1024;

    private static ReadOnlySpan<byte> Code =>
    [
        0x31, 0xC0,                                // xor ax,ax
        0x8E, 0xD8,                                // mov ds,ax
        0x8E, 0xC0,                                // mov es,ax
        0x8E, 0xD0,                                // mov ss,ax
        0xBC, 0x00, 0x70,                          // mov sp,0x7000: QEMU is slow to write to a page that has code
        0xE6, 0x40,                                // out 0x40,al
        0xB0, 0x20,                                // mov al,0x20: 146 ticks a second
        0xE6, 0x40,                                // out 0x40,al
        0xFA,                                      // cli
        0x8C, 0x1E, 0x32, 0x00,                    // mov ds:0x32,ds
        0xC7, 0x06, 0x30, 0x00, 0xAE, 0x7C,        // mov word ds:0x30,idle: IRQ 4
        0xBA, 0xD0, 0x04,                          // mov dx,0x4d0
        0xB0, 0x10,                                // mov al,0x10
        0xEE,                                      // out dx,al: level-triggered
        0xB0, 0xEE,                                // mov al,0xee
        0xE6, 0x21,                                // out 0x21,al: mask all except it and the timer
        0xBA, 0xF9, 0x03,                          // mov dx,0x3f9
        0xB0, 0x02,                                // mov al,0x2
        0xEE,                                      // out dx,al: raised while the transmitter is empty
        // next:
        0xFB,                                      // sti
        0xF4,                                      // hlt
        0x66, 0xA1, 0x00, 0x7D,                    // mov eax,ds:0x7d00
        0x66, 0x2D, 0x65, 0x02, 0x00, 0x00,        // sub eax,0x265
        0x72, 0x14,                                // jb write
        0xB7, 0x42,                                // mov bh,0x42
        0xE8, 0x32, 0x00,                          // call io
        0x66, 0x40,                                // inc eax
        0xBF, 0x00, 0x80,                          // mov di,0x8000
        0xB9, 0x00, 0x04,                          // mov cx,0x400
        0x66, 0xF3, 0xAF,                          // repz scas eax,es:[di]
        0xB0, 0x58,                                // mov al,0x58
        0x75, 0x1D,                                // jne say
        // write:
        0x66, 0xA1, 0x00, 0x7D,                    // mov eax,ds:0x7d00
        0x66, 0x40,                                // inc eax
        0xBF, 0x00, 0x80,                          // mov di,0x8000
        0xB9, 0x00, 0x04,                          // mov cx,0x400
        0x66, 0xF3, 0xAB,                          // rep stos es:[di],eax
        0x66, 0x48,                                // dec eax
        0xB7, 0x43,                                // mov bh,0x43
        0xE8, 0x0D, 0x00,                          // call io
        0x66, 0xFF, 0x06, 0x00, 0x7D,              // inc ds:0x7d00
        0xB0, 0x2E,                                // mov al,0x2e
        // say:
        0xBA, 0xF8, 0x03,                          // mov dx,0x3f8
        0xEE,                                      // out dx,al
        0xEB, 0xBB,                                // jmp next
        // io:
        0x66, 0x60,                                // pushad
        0x66, 0x31, 0xD2,                          // xor edx,edx
        0x66, 0xF7, 0x36, 0x04, 0x7D,              // div ds:0x7d04
        0x80, 0xC2, 0x81,                          // add dl,0x81
        0x66, 0x69, 0xC0, 0x85, 0x01, 0x00, 0x00,  // imul eax,eax,0x185
        0x66, 0x25, 0xFF, 0x03, 0x00, 0x00,        // and eax,0x3ff
        0x66, 0x69, 0xC0, 0x88, 0x00, 0x00, 0x00,  // imul eax,eax,0x88
        0x66, 0xA3, 0x18, 0x7D,                    // mov ds:0x7d18,eax
        0x88, 0xFC,                                // mov ah,bh
        0xB0, 0x00,                                // mov al,0x0
        0xBE, 0x10, 0x7D,                          // mov si,0x7d10
        0xCD, 0x13,                                // int 0x13
        0x66, 0x61,                                // popad
        0x72, 0x01,                                // jb fail
        0xC3,                                      // ret
        // fail:
        0x58,                                      // pop ax
        0xC6, 0x06, 0x12, 0x7D, 0x08,              // mov byte ds:0x7d12,8: the BIOS has cleared the packet's sector count
        0xB0, 0x21,                                // mov al,0x21
        0xEB, 0xBD,                                // jmp say
        // idle:
        0xFB,                                      // sti
        0xF4,                                      // hlt
        0xFA,                                      // cli
        0x60,                                      // pusha
        0xB0, 0x20,                                // mov al,0x20
        0xE6, 0x20,                                // out 0x20,al: end of interrupt
        0x89, 0xE5,                                // mov bp,sp
        0x80, 0x66, 0x15, 0xFD,                    // and byte [bp+21],0xfd: return with interrupts disabled
        0x61,                                      // popa
        0xCF,                                      // iret
    ];

    public static byte[] BootDisk(int firstWrite, int disks)
    {
        var disk = new byte[1 << 20];
        Code.CopyTo(disk);
        BinaryPrimitives.WriteInt32LittleEndian(disk.AsSpan(0x100), firstWrite);
        BinaryPrimitives.WriteInt32LittleEndian(disk.AsSpan(0x104), disks);
        (disk[0x110], disk[0x112], disk[0x115], disk[0x1FE], disk[0x1FF]) = (16, BlockBytes / 512, 0x80, 0x55, 0xAA);
        return disk;
    }

    /// <summary>Asserts that every byte of the raw disks is as it was after one and the same write.</summary>
    /// <returns>How many writes they hold.</returns>
    public static int WritesIn(IReadOnlyList<string> files)
    {
        var found = files.SelectMany((file, disk) => Blocks(file).Select(block => (Place: (disk, block.Offset), block.Number))).ToDictionary();
        var writes = found.Values.DefaultIfEmpty().Max();
        var expected = Enumerable.Range(0, writes).TakeLast(Places * files.Count).ToDictionary(n => (n % files.Count, n / files.Count * 389L % Places * 136 * 512), n => n + 1);
        Assert.Empty(expected.Except(found).Take(5));
        Assert.Equal(expected.Count, found.Count);
        return writes;
    }

    private static IEnumerable<(long Offset, int Number)> Blocks(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, 1 << 20);
        for (var block = new byte[BlockBytes]; file.ReadAtLeast(block, BlockBytes, throwOnEndOfStream: false) > 0;)
        {
            Assert.True(block.AsSpan(4).SequenceEqual(block.AsSpan(..^4)), "a block is torn");
            if (BitConverter.ToInt32(block) is not 0 and var number)
            {
                yield return (file.Position - BlockBytes, number);
            }
        }
    }
}
