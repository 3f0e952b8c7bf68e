using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OvirtSpm.Linux.Processes;

namespace OvirtSpm.Guests.Host;

/// <summary>This host's attachments, kept in a file for the node's next run in the same boot.</summary>
sealed class AttachmentList(string directory, Guid boot, ILogger log)
{
    readonly string path = Path.Combine(directory, "attachments.json");
    readonly ConcurrentDictionary<Guid, SemaphoreSlim> locks = [];
    readonly Lock gate = new();
    ImmutableList<Attachment>? all;

    /// <summary>Handlers must not block.</summary>
    public event Action? Changed;

    public ImmutableList<Attachment> All
    {
        get
        {
            lock (gate)
            {
                return all ??= Read();
            }
        }
    }

    /// <returns>The attachment's current state; null if it was removed or replaced, as when its guest restarts.</returns>
    public Attachment? Current(Attachment earlier) => All.Find(one => one.Start == earlier.Start);

    /// <exception cref="IOException">The file could not be written, and the list is unchanged.</exception>
    public void Put(Attachment attachment) => Change(list => list.RemoveAll(other => other.Key == attachment.Key).Add(Logged(attachment)));

    /// <summary>Updates those of the attachments that still exist, in one write.</summary>
    public void Update(IReadOnlyList<Attachment> which, Func<Attachment, Attachment> change) =>
        Change(list => [.. list.Select(one => which.Any(wanted => wanted.Start == one.Start) ? Logged(change(one)) : one)]);

    public void Remove(Attachment attachment) => Change(list => list.RemoveAll(other => other.Start == attachment.Start));

    static Attachment Logged(Attachment one)
    {
        DiagnosticLog.Migration.Debug($"disk {one.Disk} of {one.User}: {one.State}, peer={one.Peer} migrating={one.IsMigrating}");
        return one;
    }

    /// <summary>Serializes activations of the same disk. It is never held while waiting for libvirt.</summary>
    public async Task<IDisposable> LockAsync(params IEnumerable<Guid> disks)
    {
        var held = disks.Distinct().Order().Select(disk => locks.GetOrAdd(disk, _ => new SemaphoreSlim(1))).ToList();
        foreach (var one in held)
        {
            await one.WaitAsync();
        }
        return new Held(held);
    }

    void Change(Func<ImmutableList<Attachment>, ImmutableList<Attachment>> change)
    {
        lock (gate)
        {
            var next = change(All);
            if (!next.SequenceEqual(All))
            {
                FileReplacement.WriteUnflushed(path, JsonSerializer.Serialize(new Kept(boot, next), WireJson.Options));
                all = next;
                Changed?.Invoke();
            }
        }
    }

    ImmutableList<Attachment> Read()
    {
        try
        {
            return File.Exists(path) && JsonSerializer.Deserialize<Kept>(File.ReadAllText(path), WireJson.Options) is { } kept
                && kept.Boot == boot ? [.. (kept.Attachments ?? []).Where(one => one?.Guest is not null)] : [];
        }
        catch (Exception damaged) when (damaged is JsonException or IOException)
        {
            log.Warn($"{path} cannot be read, so attached disks stay active until they are deactivated by hand: {damaged.Message}");
            return [];
        }
    }

    sealed record Kept(Guid Boot, IReadOnlyList<Attachment>? Attachments);

    sealed class Held(List<SemaphoreSlim> held) : IDisposable
    {
        public void Dispose() => held.ForEach(one => one.Release());
    }
}
