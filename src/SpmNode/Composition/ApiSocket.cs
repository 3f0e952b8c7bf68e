using System.Net.Sockets;
using Microsoft.Extensions.Logging;

namespace OvirtSpm.SpmNode.Composition;

/// <summary>The API for programs of this host: a socket at which the kernel says who asks.</summary>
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
            // The name appears when its permissions are set and somebody answers.
            File.Move(draft, path, overwrite: true);
        }
        catch
        {
            Listener.Dispose();
            throw;
        }
    }

    public Socket Listener { get; }

    /// <returns>Null where none can be made: the node answers over TCP all the same.</returns>
    /// <exception cref="Refusal">The group that was asked for cannot be given the socket.</exception>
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
            // Its directory was removed, most likely. A name that is left behind does no harm: nobody answers there.
        }
        Listener.Dispose();
    }
}
