using System.CommandLine;
using OvirtSpm.SpmNode.Domains;
using OvirtSpm.Workflows.Disks;

namespace OvirtSpm.SpmNode.GuestCommands;

/// <summary>Has a node change a whole guest, and prints the outcome.</summary>
/// <param name="id">From <c>--request</c>, or null.</param>
sealed class WholeGuestCall(string url, string? id, bool asJson, CancellationToken stop)
{
    readonly string request = id?.Trim() ?? DiskSteps.NewId();

    public static Argument<string> Guest() => new("guest") { Description = "name or UUID of a registered guest" };

    public static Option<string> Request() => new("--request")
    {
        Description = "repeat the request with this id, which takes effect only once",
    };

    /// <param name="label">The label of the progress bar.</param>
    public async Task<TaskReply> SendAsync(string label, GuestRequest change)
    {
        await using var node = TokenClient.OfUser(url);
        return await CommandContext.RunAsync(label, asJson, stop, context =>
            new DiskRunner(context, node).SendAsync(change with { Request = request }));
    }

    /// <inheritdoc cref="SendAsync"/>
    public async Task<GuestChangeReply> RunAsync(string label, GuestRequest change)
    {
        var details = (await SendAsync(label, change)).Details;
        return new(details?.Changed == true, details?.Guest, request) { Clones = details?.Clones };
    }

    public void Print(GuestChangeReply reply, string sentence) =>
        Output.Print(asJson, reply, PlainText.Line(reply.Changed ? sentence : "nothing was changed, because this request has already run"));

    /// <param name="loss">Finds what the user is about to lose.</param>
    public async Task ConfirmAsync(Func<NodeClient, Task<string>> loss)
    {
        await using var node = TokenClient.OfUser(url);
        CommandContext.Note(await loss(node));
        if (!Output.Confirm())
        {
            throw Refusal.Conflict("nothing was changed. Use --yes to proceed.");
        }
    }
}
