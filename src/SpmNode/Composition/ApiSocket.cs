using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>The API's Unix socket for local clients, whose user id the kernel reports.</summary>
sealed class ApiSocket : IDisposable
{
    const UnixFileMode Ours = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    readonly string path;

    ApiSocket(string path, string? group)
    {
        this.path = path;
        var draft = path + ".new";
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.Delete(draft);
        Listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            Listener.Bind(new UnixDomainSocketEndPoint(draft));
            File.SetUnixFileMode(draft, Ours);
            if (group is not null)
            {
                new SocketGroup(group, "--admin-group").AdmitTo(draft);
                SocketGroup.LetThrough(Path.GetDirectoryName(draft)!);
            }
            Listener.Listen(512);
            // Publish the socket only after its permissions are set and it is listening.
            File.Move(draft, path, overwrite: true);
        }
        catch
        {
            Listener.Dispose();
            throw;
        }
    }

    public Socket Listener { get; }

    /// <returns>Null if the socket cannot be created; the node is still reachable over TCP.</returns>
    /// <exception cref="Refusal">A group was specified, and the socket cannot be made available to it.</exception>
    public static ApiSocket? Open(string path, string? group, ILogger log)
    {
        try
        {
            return new ApiSocket(path, group);
        }
        catch (Exception refused) when (refused is SocketException or IOException or UnauthorizedAccessException)
        {
            var why = $"the socket {path} cannot be created: {refused.Message.TrimEnd('.')}";
            if (group is not null)
            {
                throw Refusal.Conflict($"{why}. The group '{group}' would have no access to this node. Fix that, or omit --admin-group.");
            }
            log.Warn($"{why}. Commands on this host connect to the node over TCP");
            return null;
        }
    }

    public void Dispose()
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            // The directory was probably removed. A leftover socket file is harmless, because nothing listens on it.
        }
        Listener.Dispose();
    }
}
