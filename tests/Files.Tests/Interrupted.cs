using OvirtSpm.Contracts;

namespace OvirtSpm.Files.Tests;

/// <summary>Every change that an SPM makes, a domain to make it in, and what has to hold when it was interrupted.</summary>
static class Interrupted
{
    const long MiB = 1 << 20;

    static readonly string
        Base = "10000000-0000-0000-0000-000000000001", Middle = "10000000-0000-0000-0000-000000000002", Top = "10000000-0000-0000-0000-000000000003",
        Raw = "20000000-0000-0000-0000-000000000001", Template = "30000000-0000-0000-0000-000000000001", Clone = "40000000-0000-0000-0000-000000000001",
        New = "50000000-0000-0000-0000-000000000001";

    public static readonly Dictionary<string, Func<Spm, Task>> All = new()
    {
        ["create"] = spm => spm.CreateAsync(volume: New, alias: "new"),
        ["create raw"] = spm => spm.CreateAsync(volume: New, format: "raw"),
        ["create whole"] = spm => spm.AskAsync(new CreateVolumeRequest(New, null, MiB, "raw", null, Preallocate: true)),
        ["snapshot"] = spm => spm.CreateAsync(parent: Top, volume: New),
        ["from template"] = spm => spm.CreateAsync(parent: Template, volume: New),
        ["copy"] = spm => spm.AskAsync(new CreateVolumeRequest(New, null, 0, "cow", null, Source: Top)),
        ["delete"] = spm => spm.AskAsync(new DeleteVolumeRequest(Raw)),
        ["delete clone"] = spm => spm.AskAsync(new DeleteVolumeRequest(Clone)),
        ["delete snapshot"] = spm => spm.AskAsync(new DeleteVolumeRequest(Top)),
        ["wipe"] = spm => spm.AskAsync(new DeleteVolumeRequest(Raw, Wipe: true)),
        ["wipe snapshot"] = spm => spm.AskAsync(new DeleteVolumeRequest(Top, Wipe: true)),
        ["merge"] = spm => spm.AskAsync(new VolumeChange.Merge { Volume = Top }),
        ["merge middle"] = spm => spm.AskAsync(new VolumeChange.Merge { Volume = Middle }),
        ["resize"] = spm => spm.AskAsync(new VolumeChange.Resize(128 * MiB) { Volume = Top }),
        ["extend raw"] = spm => spm.AskAsync(new ExtendVolumeRequest(16 * MiB, null, null, null) { Volume = Raw }),
        ["rename"] = spm => spm.AskAsync(new VolumeChange.Rename("other") { Volume = Top }),
        ["rename template"] = spm => spm.AskAsync(new VolumeChange.Rename("other") { Volume = Template }),
        ["make template"] = spm => spm.AskAsync(new VolumeChange.MakeTemplate { Volume = Raw }),
        ["set"] = spm => spm.AskAsync(new VolumeChange.Set(Description: "said") { Volume = Top }),
    };

    public static TheoryData<string> Changes => [.. All.Keys];

    static readonly AsyncLocal<StepCount?> counting = new();

    /// <summary>The change has begun: what the takeover does is not counted.</summary>
    public static bool Armed => counting.Value is not null;

    public static int Count
    {
        get => counting.Value!.Value;
        set => counting.Value!.Value = value;
    }

    /// <summary>Steps are counted from here on, in whatever this begins.</summary>
    public static Task Arm(Func<Task> change)
    {
        counting.Value = new StepCount();
        return change();
    }

    public static async Task CheckAsync(TestShare share, string name, string before, string after, bool isToldDone, string where, ulong epoch = 3)
    {
        var next = await share.LeadAsync(epoch, cells: true);
        await next.Pool.RecoverOnceAsync();
        Assert.True(next.Term.Journal.Open.IsEmpty, $"{where}: left open: {string.Join(", ", next.Log)}");
        var found = DomainState.Of(share.Path);
        Assert.True(found == after || (found == before && !isToldDone), $"{where}{(isToldDone ? ", acknowledged" : "")}:\n{found}\nis neither before\n{before}\nnor after\n{after}");
        // Asked again it happens, or had happened.
        await SucceedsAsync(() => All[name](next));
        await next.StopAsync();
        Assert.True(after == DomainState.Of(share.Path), $"{where}, asked again:\n{DomainState.Of(share.Path)}\nis not\n{after}");
        Assert.True(!DomainState.Leftovers(share.Path, epoch).Any(), $"{where}: left behind: {string.Join(", ", DomainState.Leftovers(share.Path, epoch))}");
        Assert.True((await next.Domain.Journal.ReadAsync(null)).State().Open.Count == 0, $"{where}: the journal does not end");
        next.Domain.Dispose();
    }

    /// <summary>Without a crash: the two states that there may be, and how many steps lie between.</summary>
    public static async Task<(string Before, string After, int Steps)> StatesAsync(TestShare began, string name)
    {
        using var share = began.Copy();
        var counted = new StepCount();
        var spm = await share.LeadAsync(2, inner => new SteppedShare(inner, (_, _, act) =>
        {
            if (Armed)
            {
                Interlocked.Increment(ref counted.Value);
            }
            return act();
        }), cells: true);
        await Arm(() => All[name](spm));
        await spm.StopAsync();
        return (DomainState.Of(began.Path), DomainState.Of(share.Path), counted.Value);
    }

    /// <summary>A chain of three, a raw disk, a template and a disk made from it; each with contents of its own.</summary>
    public static async Task<TestShare> PreparedAsync()
    {
        var share = await TestShare.CreateAsync(isQuick: true);
        var spm = await share.LeadAsync(1, cells: true);
        var image = $"{Guid.NewGuid()}";
        await spm.AskAsync(new CreateVolumeRequest(Base, image, 64 * MiB, "cow", "disk"));
        Put(share, Base, 1, 1, 1);
        await spm.CreateAsync(parent: Base, volume: Middle);
        Put(share, Middle, 0, 2, 2);
        await spm.CreateAsync(parent: Middle, volume: Top);
        Put(share, Top, 0, 0, 3);
        await spm.CreateAsync(volume: Raw, format: "raw", size: 8 * MiB);
        await spm.CreateAsync(volume: Template, alias: "template");
        Put(share, Template, 9, 9);
        await spm.AskAsync(new VolumeChange.MakeTemplate { Volume = Template });
        await spm.CreateAsync(parent: Template, volume: Clone);
        Put(share, Clone, 0, 8);
        await spm.StopAsync();
        spm.Domain.Dispose();
        return share;
    }

    /// <summary>As a guest: into the cells of its disk.</summary>
    static void Put(TestShare share, string volume, params byte[] cells)
    {
        using var file = File.Open(share.FileOf(volume), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        file.Position = CellImager.Cells;
        file.Write(cells);
    }

    public static async Task<bool> SucceedsAsync(Func<Task> act)
    {
        try
        {
            await act();
            return true;
        }
        catch (Exception died) when (died is IOException or Refusal)
        {
            return false;
        }
    }

    sealed class StepCount
    {
        public int Value;
    }
}
