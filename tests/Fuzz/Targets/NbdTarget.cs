using System.Buffers.Binary;
using OvirtSpm.DataPath;
using OvirtSpm.DataPath.Nbd;
using OvirtSpm.DataPath.Nbd.Client;
using OvirtSpm.Tests.Doubles;

namespace OvirtSpm.Fuzz.Targets;

/// <summary>Input that starts with a server's greeting goes to our client, and any other input to our server.</summary>
sealed class NbdTarget : FuzzTarget
{
    const int VolumeBytes = 4096;
    const string Option = "49484156454F5054", Reply = "0003E889045565A9", Zero = "0000000000000000";

    public override IEnumerable<byte[]> Seeds()
    {
        var context = Convert.ToHexString("base:allocation"u8);
        var requests = string.Concat(from command in (int[])[0, 3, 4, 6, 7, 1] select $"25609513 0000 {command:x4} {Zero} {Zero} 00000200");
        return new[]
        {
            $"00000003 {Option} 00000001 00000000 {requests} {new string('5', 1024)}",
            $"00000003 {Option} 00000003 00000000 {Option} 00000008 00000000 {Option} 0000000A 0000001B 00000000 "
            + $"00000001 0000000F {context}"
                + $"{Option} 00000007 00000008 00000000 0001 0003 {requests} {new string('5', 1024)}",
            $"4E42444D41474943 {Option} 0003 {Reply} 00000008 00000001 00000000 {Reply} 0000000A 00000004 00000013 00000001 {context}"
                + $"{Reply} 0000000A 00000001 00000000 {Reply} 00000007 00000003 0000000C 0000 0000000000100000 0001"
                + $"{Reply} 00000007 00000003 0000000E 0003 00000200 00001000 00100000 {Reply} 00000007 00000001 00000000"
                // Chunks of a reply, each with its flags, type and length: block status, data and a hole.
                + $"0000 0005 0000000C 00000001 00000200 00000003 0000 0001 00000010 {Zero} 1122334455667788"
                + "0001 0002 0000000C 0000000000000008 00000008",
        }.Select(hex => Convert.FromHexString(hex.Replace(" ", "")));
    }

    public override async Task<bool> AcceptsAsync(byte[] input)
    {
        try
        {
            if (!input.AsSpan().StartsWith("NBDMAGIC"u8))
            {
                return await ServeAsync(input);
            }
            // A successful read must not depend on what was in its buffer before.
            Assert.Equal(await ReadAsync(input, stale: 1), await ReadAsync(input, stale: 2));
            return true;
        }
        catch (Exception rejected) when (rejected is IOException or InvalidDataException)
        {
            return false;
        }
    }

    /// <returns>Whether the client has written to its volume. It must not have written anywhere else.</returns>
    static async Task<bool> ServeAsync(byte[] input)
    {
        var device = new MemoryDevice(3 * VolumeBytes);
        var export = new VolumeExport(
            new("disk", 4 * VolumeBytes) { HoldLimit = TimeSpan.FromMilliseconds(1) }, new([new(device, VolumeBytes, VolumeBytes)], 1, 1),
            512, new GrowthCallback((_, _) => Task.FromResult(GrowthAnswer.PoolFull)), TimeProvider.System);
        var connection = new NbdConnection(new ScriptStream(input), export, new(), new NbdOrphans());
        try
        {
            await connection.RunAsync(default);
        }
        finally
        {
            await connection.Drained;
            Assert.False(IsWritten(0) || IsWritten(2 * VolumeBytes), "a write is outside the volume");
        }
        return IsWritten(VolumeBytes);

        bool IsWritten(int offsetBytes) => device.Bytes.AsSpan(offsetBytes, VolumeBytes).ContainsAnyExcept((byte)0);
    }

    static async Task<byte[]> ReadAsync(byte[] input, byte stale)
    {
        using var server = new ScriptStream(input);
        var terms = await NbdGreeting.NegotiateAsync(server, "disk", withMap: true, default);
        Assert.True(terms is { SizeBytes: >= 0, BlockBytes: > 0, LargestBytes: > 0 }, $"{terms}");
        var (buffer, header) = (Enumerable.Repeat(stale, 16).ToArray(), new byte[8]);
        var request = new NbdPending(0, buffer);
        do
        {
            await server.ReadExactlyAsync(header);
        }
        while (!await request.ReadChunkAsync(server, BinaryPrimitives.ReadUInt16BigEndian(header),
            BinaryPrimitives.ReadUInt16BigEndian(header.AsSpan(2)), BinaryPrimitives.ReadUInt32BigEndian(header.AsSpan(4)), default));
        return await request.Answer.Task == 0 ? buffer : [];
    }
}
