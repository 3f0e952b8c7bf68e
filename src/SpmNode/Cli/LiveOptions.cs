using System.CommandLine;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.SpmNode.Cli;

/// <summary>The options of commands that can work on a running guest.</summary>
static class LiveOptions
{
    public static Option<string> Guest() => new("--guest") { Description = "all disks in the pool that this guest writes to" };

    public static Option<string> Speed() => new("--speed")
    {
        Description = "with a running guest: maximum copy rate per second, e.g. 100M",
    };

    public static Option<string> Quiesce() => new Option<string>("--quiesce")
    {
        Description = "briefly freeze the guest's file systems through its agent: off, try, or must", DefaultValueFactory = _ => "try",
    }.AcceptOnlyFromAmong("off", "try", "must");

    public static Option<bool> Drop() => new(InternalSnapshots.Option)
    {
        Description = "proceed although internal (qcow2) snapshots are lost",
    };

    /// <returns>Null without the option, so that the request omits the field.</returns>
    public static bool? DropOf(ParseResult parsed, Option<bool> drop) => parsed.GetValue(drop) ? true : null;

    public static long SpeedOf(ParseResult parsed, Option<string> speed) => parsed.GetValue(speed) is { } typed ? Sizes.Parse(typed) : 0;
}
