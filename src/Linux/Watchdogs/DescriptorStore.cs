using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;

namespace OvirtSpm.Linux.Watchdogs;

/// <summary>systemd's file descriptor store; see sd_notify(3) and sd_listen_fds(3). Does nothing outside a service.</summary>
static unsafe partial class DescriptorStore
{
    const int FirstInherited = 3, F_SETFD = 2, FD_CLOEXEC = 1, SOL_SOCKET = 1, SCM_RIGHTS = 1;

    static readonly List<(string Name, int Descriptor)> inherited = [];
    static string? address;

    /// <summary>Call once, before the first child process starts: systemd passes the descriptors without close-on-exec.</summary>
    public static void Open()
    {
        address = Environment.GetEnvironmentVariable("NOTIFY_SOCKET");
        if (Environment.GetEnvironmentVariable("LISTEN_PID") == $"{Environment.ProcessId}")
        {
            foreach (var (index, name) in (Environment.GetEnvironmentVariable("LISTEN_FDNAMES")?.Split(':') ?? []).Index())
            {
                _ = Libc.fcntl(FirstInherited + index, F_SETFD, FD_CLOEXEC);
                inherited.Add((name, FirstInherited + index));
            }
        }
    }

    /// <returns>The descriptors that earlier processes of the service stored under this name. The caller must close them.</returns>
    public static List<int> Take(string name)
    {
        var found = inherited.FindAll(one => one.Name == name);
        found.ForEach(one => inherited.Remove(one));
        return found.ConvertAll(one => one.Descriptor);
    }

    /// <remarks>Without FDPOLL=0, systemd would drop a socket that is not connected yet.</remarks>
    public static void Add(string name, int descriptor) => Notify($"FDSTORE=1\nFDPOLL=0\nFDNAME={name}", descriptor);

    public static void Remove(string name) => Notify($"FDSTOREREMOVE=1\nFDNAME={name}", null);

    static void Notify(string text, int? descriptor)
    {
        if (string.IsNullOrEmpty(address))
        {
            return;
        }
        using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { SendTimeout = 1000 };
        socket.Connect(new UnixDomainSocketEndPoint(address[0] == '@' ? $"\0{address[1..]}" : address));
        fixed (byte* bytes = Encoding.ASCII.GetBytes(text))
        {
            var vector = stackalloc nint[] { (nint)bytes, text.Length };
            var rights = new Rights(sizeof(nint) + 3 * sizeof(int), SOL_SOCKET, SCM_RIGHTS, descriptor ?? -1);
            var message = new Message(0, 0, (nint)vector, 1, (nint)(&rights), descriptor is null ? 0 : sizeof(Rights), 0);
            if (sendmsg((int)socket.Handle, &message, 0) < 0)
            {
                throw new IOException($"systemd cannot be notified: {Errno.Text(Marshal.GetLastPInvokeError())}");
            }
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint sendmsg(int socket, Message* message, int flags);

    /// <summary><c>struct msghdr</c>.</summary>
    readonly record struct Message(nint Name, int NameBytes, nint Vectors, nint VectorCount, nint Control, nint ControlBytes, int Flags);

    /// <summary><c>struct cmsghdr</c>, followed by one descriptor.</summary>
    readonly record struct Rights(nint Bytes, int Level, int Type, int Descriptor);
}
