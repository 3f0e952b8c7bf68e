namespace OvirtSpm.Storage.Block.Domain.Paths;

/// <summary>One device of the domain, and how this host reaches it.</summary>
sealed record WatchedDevice(string Device, MultipathMap Map, QueueLimit Limit)
{
    public MultipathReply Describe() => new(
        Device, Map.Name, Map.Wwid,
        [.. Map.Paths.Select(path => new PathReply(path.Name, path.Number, path.IsUsable, path.Failures) { Standby = path.IsStandby })],
        Limit switch
        {
            QueueLimit.For { Time.TotalSeconds: var seconds } => seconds,
            QueueLimit.None => 0,
            _ => null,
        });

    public IEnumerable<WarningReply> Warnings(LeaseTiming timing)
    {
        if (Map.Usable == 0)
        {
            yield return new WarningReply(WarningReply.Bad, $"{Device} has no usable path: {(Map.Queues ? "I/O is queued" : "I/O fails")}")
            {
                Code = ProblemCode.PathFailed,
            };
        }
        else if (Map.Failed > 0)
        {
            var failed = string.Join(", ", Map.Paths.Where(path => !path.IsUsable).Select(path => path.Name));
            yield return new WarningReply(WarningReply.Care, $"{Device}: {Map.Failed} of {Map.Paths.Count} paths failed ({failed})")
            {
                Code = ProblemCode.PathFailed,
            };
        }
        if (QueueAdvice.For(Map, Limit, timing) is { } advice)
        {
            yield return new WarningReply(WarningReply.Note, advice);
        }
        if (QueueAdvice.ForStandby(Map) is { } standby)
        {
            yield return new WarningReply(WarningReply.Note, standby);
        }
    }
}
