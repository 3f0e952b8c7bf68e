namespace OvirtSpm.Guests.Tests;

/// <summary>A guest agent as virsh presents it.</summary>
sealed class ScriptedAgent
{
    TaskCompletionSource? hanging;

    public bool IsFrozen { get; private set; }

    public List<string> Commands { get; } = [];

    public string? FreezeError { get; set; }

    /// <summary>The error of the next thaw, which thaws the guest nevertheless.</summary>
    public string? ThawError { get; set; }

    /// <summary>The agent answers no command until <see cref="Recover"/>.</summary>
    public void Hang() => hanging = new TaskCompletionSource();

    public void Recover() => hanging!.SetResult();

    public async Task FreezeAsync()
    {
        await ReceiveAsync("freeze");
        ThrowIf(FreezeError, "freeze");
        IsFrozen = true;
    }

    public async Task ThawAsync()
    {
        await ReceiveAsync("thaw");
        var error = ThawError;
        IsFrozen = false;
        ThawError = null;
        ThrowIf(error, "thaw");
    }

    Task ReceiveAsync(string command)
    {
        Commands.Add(command);
        return hanging?.Task ?? Task.CompletedTask;
    }

    static void ThrowIf(string? error, string command)
    {
        if (error is not null)
        {
            // libvirtd reports in the host's language.
            throw Refusal.Conflict($"virsh refused: error: Unable to {command} filesystems error: Interner Fehler: "
                + $"QEMU-Agent-Befehl »guest-fsfreeze-{command}« kann nicht ausgeführt werden: {error}");
        }
    }
}
