using System.Text.Json;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Node.Hosting;

/// <param name="Stops">These are read before the guests are killed, whose ends may lack a reason.</param>
/// <param name="HasKilled">The next process must not kill a guest that has started since with other disks.</param>
sealed record WithdrawalRecord(Guid Boot, IReadOnlyList<UnsavedStop> Stops, bool HasKilled = false);

/// <summary>Port: keeps a withdrawal for the next node process.</summary>
interface IWithdrawalStore
{
    WithdrawalRecord? Read();

    void Write(WithdrawalRecord record);
}

/// <summary>The file is not flushed, because it holds only for one boot.</summary>
/// <param name="directory">The directory of the volume sockets.</param>
sealed class WithdrawalFile(string directory) : IWithdrawalStore
{
    readonly string path = Path.Combine(directory, "withdrawal.json");

    public WithdrawalRecord? Read()
    {
        try
        {
            return File.Exists(path) ? JsonSerializer.Deserialize<WithdrawalRecord>(File.ReadAllText(path), WireJson.Options) : null;
        }
        catch (JsonException)
        {
            // Only a power cut tears the file, and that has ended its boot.
            return null;
        }
    }

    public void Write(WithdrawalRecord record) => FileReplacement.WriteUnflushed(path, JsonSerializer.Serialize(record, WireJson.Options));
}
