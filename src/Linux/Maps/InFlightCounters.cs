using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;

namespace OvirtSpm.Linux.Maps;

/// <summary>Reads the in-flight counters of block devices from sysfs, through descriptors that stay open.</summary>
/// <remarks>
/// An open counter does not keep its device from being removed; reading it then fails. The kernel reuses the lowest free device number, so
/// the descriptors never outnumber the devices that have existed at one time.
/// </remarks>
/// <param name="folder">Has one folder for each device number.</param>
sealed class InFlightCounters(string folder) : IDisposable
{
    readonly Dictionary<string, SafeFileHandle> files = [];
    readonly Lock guard = new();

    /// <param name="number">The device's major and minor number, such as <c>253:4</c>.</param>
    /// <exception cref="IOException">There is no such device.</exception>
    public InFlight Read(string number)
    {
        lock (guard)
        {
            if (files.TryGetValue(number, out var file) && TryRead(file) is { } counted)
            {
                return counted;
            }
            // The device may have been removed, and its number given to a new one.
            files.Remove(number);
            file?.Dispose();
            files[number] = file = File.OpenHandle($"{folder}/{number}/inflight");
            return TryRead(file) ?? throw new IOException($"the in-flight I/O count of device {number} cannot be read.");
        }
    }

    public void Dispose()
    {
        lock (guard)
        {
            foreach (var file in files.Values)
            {
                file.Dispose();
            }
            files.Clear();
        }
    }

    static InFlight? TryRead(SafeFileHandle file)
    {
        Span<byte> text = stackalloc byte[64];
        try
        {
            text = text[..RandomAccess.Read(file, text, 0)].TrimStart((byte)' ');
        }
        catch (IOException)
        {
            return null;
        }
        return Utf8Parser.TryParse(text, out long reads, out var length)
            && Utf8Parser.TryParse(text[length..].TrimStart((byte)' '), out long writes, out _) ? new InFlight(reads, writes) : null;
    }
}
