using OvirtSpm.Formats.Journal;
using OvirtSpm.Guests.Runs;

namespace OvirtSpm.Workflows.Context;

/// <summary>What an operation needs from the command, node or test that runs it. An operation reads no other ambient state.</summary>
/// <param name="Connect">Opens clients with the rights of the user who asked for the operation.</param>
sealed record WorkflowContext(ConnectNode Connect)
{
    /// <summary>H9: opens clients for the steps on a guest's record, whose XML and firmware state the user may not see.</summary>
    public ConnectNode ConnectAsNode { get; init; } = Connect;

    /// <summary>Null unless a node runs an operation on a whole guest.</summary>
    public OwnNode? Own { get; init; }

    /// <summary>The user for whom a node runs the operation; null in a command.</summary>
    public Api.Http.Caller? Caller { get; init; }

    /// <summary>R24: makes the request id of a step. Under a claim, it belongs to the attempt (H35).</summary>
    public Func<string> NewId { get; init; } = () => new RequestIds(0, Guid.NewGuid()).Next();

    /// <summary>The domains that the operation may consider besides the one that it was given.</summary>
    public DomainSet Domains { get; init; } = new([]);

    /// <summary>Null if the host keeps no such marks.</summary>
    public DoubleMarks? Doubles { get; init; }

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>This host's libvirt calls the pool's hook, so its definitions can have pool disks.</summary>
    public bool HasLibvirt { get; init; }

    /// <summary>Receives the progress, and the notes for the user.</summary>
    public DiskProgress Progress { get; init; } = new();

    /// <summary>Receives the id of each task that the operation runs as a step.</summary>
    public Action<string> OnStep { get; init; } = _ => { };

    public CancellationToken Stop { get; init; }

    /// <summary>True once the user's terminal has closed. A task that a node completes by itself is then left running.</summary>
    public Func<bool> HasHungUp { get; init; } = () => false;

    /// <summary>Shows why saved memory is in the way, and asks whether to discard it. Without a terminal, the answer is no.</summary>
    public Func<Refusal, bool> ConfirmDiscard { get; init; } = _ => false;

    /// <summary>Runs a part of the operation with its own progress bar. If null, the parts report to <see cref="Progress"/>.</summary>
    public Func<string, Func<IProgress<double>, Task>, Task>? ShowBar { get; init; }

    /// <summary>A node that was started without the host's settings has only its own domain.</summary>
    public WorkflowContext WithDomainAt(string url) =>
        Domains.NameAt(url) is not null ? this : this with { Domains = new([new DomainNode(DomainSet.First, url)]) };

    public WorkflowContext ForAttempt(Guid attempt) => this with { NewId = new RequestIds(RequestId.AttemptHost, attempt).Next };

    /// <summary>Reads from the domain of a node.</summary>
    public async Task<T> ReadAsync<T>(string url, IPoolRequest<T> request, CancellationToken stop = default)
    {
        if (Own?.Url == url)
        {
            return await Own.Service.AskAsync(request, null, stop);
        }
        await using var node = Connect(url);
        return await node.AskAsync(request, null, stop).WaitAsync(stop);
    }

    public void Note(string text) => Progress.Note(text);

    public void Warn(string text) => Progress.Note($"warning: {text}");

    /// <summary>For a warning that each of many disks would cause.</summary>
    public void WarnOnce(string text) => NoteOnce($"warning: {text}");

    public void NoteOnce(string text)
    {
        if (!Progress.Details.Notes.Contains(text))
        {
            Note(text);
        }
    }

    /// <param name="label">The label of the progress bar.</param>
    public async Task<T> WithBarAsync<T>(string label, Func<IProgress<double>, Task<T>> act)
    {
        if (ShowBar is null)
        {
            return await act(Progress);
        }
        T result = default!;
        await ShowBar(label, async bar => result = await act(bar));
        return result;
    }
}
