namespace OvirtSpm.Linux.Processes;

/// <summary>The descriptors 0 to 2 of this process.</summary>
static class StandardStreams
{
    /// <summary>Opens /dev/null for each that the caller has closed. Otherwise the next file or socket would take its place.</summary>
    public static void FillClosed()
    {
        int descriptor;
        do
        {
            descriptor = Libc.open("/dev/null", Libc.O_RDWR, 0);
        }
        while (descriptor is >= 0 and <= 2);
        _ = Libc.close(descriptor);
    }
}
