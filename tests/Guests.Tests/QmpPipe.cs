using System.Text.Json;
using System.Text.Json.Nodes;

namespace OvirtSpm.Guests.Tests;

/// <summary>The node's end of a QMP connection. Unlike the framework's pipes, it never continues on another thread.</summary>
sealed class QmpPipe(Action<QmpPipe, JsonNode> onCommand) : MemoryStream
{
    static readonly JsonSerializerOptions Names = new() { PropertyNamingPolicy = JsonNamingPolicy.KebabCaseLower };

    TaskCompletionSource arrived = new();
    byte[] unread = [];
    bool isClosed;

    public void Send(object message)
    {
        unread = [.. unread, .. JsonSerializer.SerializeToUtf8Bytes(message, Names), (byte)'\n'];
        arrived.TrySetResult();
    }

    public void HangUp()
    {
        isClosed = true;
        arrived.TrySetResult();
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (unread.Length == 0 && !isClosed)
        {
            await (arrived = new()).Task.WaitAsync(cancellationToken);
        }
        var count = Math.Min(buffer.Length, unread.Length);
        unread.AsSpan(0, count).CopyTo(buffer.Span);
        unread = unread[count..];
        return count;
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        onCommand(this, JsonNode.Parse(buffer.Span)!);
        return default;
    }
}
