using System.Security.Cryptography;
using System.Text;
using OvirtSpm.Linux;

namespace OvirtSpm.EndToEnd.Nodes;

/// <summary>Looks for secrets where none may be.</summary>
static class SecretSearch
{
    /// <summary>What a private key would be found by: its text, and the number itself.</summary>
    public static IEnumerable<byte[]> FormsOf(string pem)
    {
        using var key = ECDsa.Create();
        key.ImportFromPem(pem);
        return [Encoding.ASCII.GetBytes(pem.Split('\n')[2]), key.ExportParameters(includePrivateParameters: true).D!];
    }

    /// <param name="path">Of a sparse file, only what was ever written is read.</param>
    public static bool IsAnyIn(string path, IReadOnlyList<byte[]> secrets)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        var descriptor = (int)file.DangerousGetHandle();
        for (var begin = Libc.lseek(descriptor, 0, Libc.SEEK_DATA); begin >= 0; begin = Libc.lseek(descriptor, begin, Libc.SEEK_DATA))
        {
            var run = new byte[Libc.lseek(descriptor, begin, Libc.SEEK_HOLE) - begin];
            var length = RandomAccess.Read(file, run, begin);
            if (secrets.Any(secret => run.AsSpan(0, length).IndexOf(secret) >= 0))
            {
                return true;
            }
            begin += run.Length;
        }
        return false;
    }
}
