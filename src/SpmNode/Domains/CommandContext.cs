using OvirtSpm.Guests.Runs;
using OvirtSpm.SpmNode.Settings;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.Domains;

/// <summary>Connects an operation to the running command: its user, its domains and its terminal.</summary>
static class CommandContext
{
    public const string HookFile = "/etc/libvirt/hooks/qemu.d/spm";

    /// <summary>The terminal has closed. Unlike an interrupt, this does not cancel a task that a node completes by itself.</summary>
    public static bool HasHungUp { get; set; }

    /// <summary>This host's libvirt calls the pool's hook.</summary>
    public static bool HasHook => File.Exists(HookFile) && File.GetUnixFileMode(HookFile).HasFlag(UnixFileMode.UserExecute);

    /// <summary>For an operation that shows no progress bar, or one for each of its parts.</summary>
    public static WorkflowContext Create(bool asJson = false, CancellationToken stop = default) => new(TokenClient.OfUser)
    {
        Domains = DomainRoute.Current ?? new DomainSet([]),
        Progress = Print(null, asJson),
        Doubles = Doubles,
        Stop = stop,
        HasHungUp = () => HasHungUp,
        ConfirmDiscard = ConfirmDiscard,
        ShowBar = (label, act) => TerminalProgress.RunAsync(label, asJson, async bar =>
        {
            await act(bar);
            return true;
        }),
    };

    public static DoubleMarks Doubles { get; } = new(NodeOptions.GuestFiles);

    /// <summary>Runs an operation under one progress bar.</summary>
    public static Task<T> RunAsync<T>(string label, bool asJson, CancellationToken stop, Func<WorkflowContext, Task<T>> act) =>
        TerminalProgress.RunAsync(label, asJson, bar => act(Create(asJson, stop) with { Progress = Print(bar, asJson), ShowBar = null }));

    /// <inheritdoc cref="StoppedGuestCheck.BeforeChangeAsync"/>
    /// <param name="url">Null for a command without a node, which knows no guests.</param>
    public static Task CheckGuestsAsync(string? url, string disk) =>
        url is null ? Task.CompletedTask : new StoppedGuestCheck(Create(), url).BeforeChangeAsync(disk);

    /// <summary>G7: on a terminal, offers to discard the saved memory for which a node has refused a request, and repeats that.</summary>
    public static async Task<T> OfferDiscardAsync<T>(NodeClient node, string guest, Func<Task<T>> request)
    {
        try
        {
            return await request();
        }
        catch (Refusal saved) when (saved.Reason == GuestRequest.SavedMemory)
        {
            if (!ConfirmDiscard(saved))
            {
                throw;
            }
        }
        foreach (var warning in (await node.DiscardMemoryAsync(guest)).Warnings ?? [])
        {
            Note($"warning: {warning}");
        }
        return await request();
    }

    /// <summary>Adds the host's domain to the context of a command that was not routed, because the host has only one.</summary>
    public static WorkflowContext WithHostDomains(this WorkflowContext context) =>
        context with { Domains = DomainRoute.Current ?? HostDomains.Read().Nodes };

    public static void Note(string text) => Console.Error.WriteLine($"spm: {PlainText.Line(text)}");

    public static string Describe(DrainedDisk disk) =>
        $"{disk.Alias ?? disk.Volume}: {(disk.Error is null ? $"moved to {disk.To}" : $"not moved: {disk.Error}")}";

    static string Describe(EvacuatedGuest guest, bool namesHost)
    {
        var place = namesHost && guest.Host is not null ? $", now on '{guest.Host}'" : "";
        return $"{guest.Guest}: {(guest.Error is { } why ? $"not moved: {why}" : guest.Result + place)}";
    }

    /// <exception cref="Refusal">The user has said no, and need not read the cause twice.</exception>
    static bool ConfirmDiscard(Refusal saved)
    {
        if (Console.IsInputRedirected || Console.IsErrorRedirected)
        {
            return false;
        }
        Note($"{saved.Message} If you proceed, the memory is discarded now.");
        return Output.Confirm() ? true : throw Refusal.Conflict("nothing was changed.");
    }

    /// <summary>Prints notes, drained disks and evacuated guests as they come.</summary>
    static DiskProgress Print(IProgress<double>? bar, bool asJson) => new(bar, (before, now) =>
    {
        foreach (var note in now.Notes.Skip(before.Notes.Count))
        {
            Note(note);
        }
        if (asJson)
        {
            return;
        }
        foreach (var guest in (now.Evacuation?.Guests ?? []).Skip(before.Evacuation?.Guests.Count ?? 0))
        {
            Console.Out.WriteLine(PlainText.Line(Describe(guest, namesHost: now.Evacuation!.To is null)));
        }
        foreach (var disk in (now.Moves ?? []).Skip(before.Moves?.Count ?? 0))
        {
            Console.Out.WriteLine(PlainText.Line(Describe(disk)));
        }
    });
}
