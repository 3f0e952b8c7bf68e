namespace OvirtSpm.Workflows.Domains;

/// <summary>Finds the domains in which a guest has disks.</summary>
static class GuestDomains
{
    public static IEnumerable<string> WritableVolumesOf(GuestUserReply guest) =>
        guest.Disks.Where(disk => !disk.ReadOnly).Select(disk => disk.Volume).OfType<string>().Distinct();

    /// <param name="on">The guest's host; null for this one.</param>
    /// <returns>Each domain that watches the guest or, if none does, that has a disk of it, with the volumes.</returns>
    /// <exception cref="Refusal">A domain does not answer.</exception>
    public static async Task<List<Answer<DomainNode, List<string>?>>> FindAsync(WorkflowContext context, string guest, string? on)
    {
        var answers = await DomainQuery.AskAsync(context.Connect, context.Domains.All, async node =>
        {
            var watched = (await (await node.OnAsync(on)).GuestsAsync()).FirstOrDefault(one => one.Name == guest);
            return watched?.Disks.Select(disk => disk.Volume).ToList();
        });
        DomainQuery.RefuseSilent(answers, $"guest '{guest}'");
        if (answers.All(answer => answer.Value is null))
        {
            answers = await DomainQuery.AskAsync(
                context.Connect, context.Domains.All, async node => await DefinedVolumesAsync(await node.OnAsync(on), guest));
        }
        return [.. answers.Where(answer => answer.Value is not null)];
    }

    /// <summary>Local storage knows only running guests, and only an admin may list the others.</summary>
    static async Task<List<string>?> DefinedVolumesAsync(NodeClient node, string guest)
    {
        var users = await Refusal.OrNullAsync(() => node.UsersAsync()) ?? [];
        return users.Where(user => user.Name == guest).SelectMany(WritableVolumesOf).ToList() is [_, ..] volumes ? volumes : null;
    }
}
