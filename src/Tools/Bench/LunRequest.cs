using System.Buffers;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using OvirtSpm.Linux;

namespace OvirtSpm.Tools.Bench;

/// <summary>A read, write or discard on <see cref="FuseLuns"/>. It has no effect on the file until it is completed.</summary>
sealed class LunRequest
{
    public const int HeaderBytes = 40;

    const int Read = 15, Write = 16, Fallocate = 43, WriteHeaderBytes = 40, Eio = 5;

    readonly SafeFileHandle lun;
    readonly FuseReply reply;
    readonly int opcode, fallocateMode;
    readonly long fallocateBytes;

    /// <summary>Room for the reply's header, and the data.</summary>
    readonly byte[] buffer;

    public LunRequest(SafeFileHandle lun, ReadOnlySpan<byte> message, FuseReply reply)
    {
        (this.lun, this.reply) = (lun, reply);
        var body = message[HeaderBytes..];
        (opcode, Thread) = (BitConverter.ToInt32(message[4..]), BitConverter.ToInt32(message[32..]));
        OffsetBytes = BitConverter.ToInt64(body[8..]);
        if (opcode == Fallocate)
        {
            (fallocateBytes, fallocateMode) = (BitConverter.ToInt64(body[16..]), BitConverter.ToInt32(body[24..]));
        }
        else
        {
            DataBytes = BitConverter.ToInt32(body[16..]);
        }
        buffer = ArrayPool<byte>.Shared.Rent(FuseReply.HeaderBytes + DataBytes);
        if (opcode == Write)
        {
            body[WriteHeaderBytes..].CopyTo(Data);
        }
    }

    /// <summary>The id of the thread that has issued the request.</summary>
    public int Thread { get; }

    public bool IsRead => opcode == Read;

    public long OffsetBytes { get; }

    public int DataBytes { get; }

    /// <summary>This is a further piece of a request that the kernel has split.</summary>
    public bool IsContinuation { get; set; }

    Span<byte> Data => buffer.AsSpan(FuseReply.HeaderBytes, DataBytes);

    public static bool IsTransfer(int opcode) => opcode is Read or Write or Fallocate;

    /// <param name="isUnreadable">Fails a read for its data.</param>
    public void Complete(Func<ReadOnlySpan<byte>, bool>? isUnreadable = null)
    {
        try
        {
            Transfer(isUnreadable);
        }
        catch (IOException)
        {
            reply.Fail(Eio);
        }
        ArrayPool<byte>.Shared.Return(buffer);
    }

    public void Fail()
    {
        reply.Fail(Eio);
        ArrayPool<byte>.Shared.Return(buffer);
    }

    void Transfer(Func<ReadOnlySpan<byte>, bool>? isUnreadable)
    {
        if (opcode == Write)
        {
            RandomAccess.Write(lun, Data, OffsetBytes);
            reply.Send([DataBytes, 0]);
            return;
        }
        if (opcode == Fallocate)
        {
            var isDone = Libc.fallocate((int)lun.DangerousGetHandle(), fallocateMode, OffsetBytes, fallocateBytes) == 0;
            reply.SendMessage(buffer.AsSpan(0, FuseReply.HeaderBytes), isDone ? 0 : Marshal.GetLastPInvokeError());
            return;
        }
        var length = RandomAccess.Read(lun, Data, OffsetBytes);
        if (isUnreadable?.Invoke(Data[..length]) == true)
        {
            reply.Fail(Eio);
            return;
        }
        reply.SendMessage(buffer.AsSpan(0, FuseReply.HeaderBytes + length));
    }
}
