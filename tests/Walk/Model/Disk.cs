namespace OvirtSpm.Walk.Model;

/// <summary>A disk as the acknowledged commands and writes have left it.</summary>
sealed class Disk(string id, string domain, Content content)
{
    readonly List<List<Content>> recordings = [];

    /// <summary>Its first alias, which identifies it in steps.</summary>
    public string Id { get; } = id;

    public string Name { get; set; } = id;

    public string Domain { get; set; } = domain;

    public Content Content { get; private set; } = content;

    /// <summary>Oldest first.</summary>
    public List<PointInTime> Snapshots { get; } = [];

    /// <summary>Oldest first.</summary>
    public List<PointInTime> Backups { get; } = [];

    public bool IsTemplate { get; set; }

    public Disk? Template { get; set; }

    /// <summary>An interrupted move was not repeated, so the other domain may have an unusable copy.</summary>
    public bool HasAbandonedMove { get; set; }

    /// <summary>The top volume at the last check.</summary>
    public Volume? Top { get; set; }

    /// <summary>The last acknowledged extend, which holds for as long as that volume stays the top and is not reduced.</summary>
    public (string Volume, long Bytes)? Extended { get; set; }

    public Guest? Guest { get; set; }

    /// <summary>The other disks of its guest.</summary>
    public List<Disk> Siblings { get; set; } = [];

    /// <summary>Held while a guest starts, stops or migrates.</summary>
    public Lock GuestLock { get; } = new();

    public bool IsWritable => !IsTemplate;

    public bool IsStopped => IsWritable && Guest is null;

    public bool IsRunning => Guest is not null;

    public bool IsThin => IsWritable && Top?.Format == "cow";

    public void Change(Func<Content, Content> change)
    {
        lock (recordings)
        {
            Content = change(Content);
            recordings.ForEach(versions => versions.Add(Content));
        }
    }

    /// <summary>Collects the versions that the disk has while a command runs.</summary>
    public PointInTime Record(string name, Action command)
    {
        List<Content> versions;
        lock (recordings)
        {
            recordings.Add(versions = [Content]);
        }
        try
        {
            command();
            return new PointInTime(name, versions);
        }
        finally
        {
            lock (recordings)
            {
                recordings.Remove(versions);
            }
        }
    }

    public void Verify(string what, byte[] data) => new PointInTime(Name, [Content]).Verify(what, data);

    /// <summary>The disk as arguments of a command.</summary>
    public override string ToString() => $"{Name} --domain {Domain}";
}
