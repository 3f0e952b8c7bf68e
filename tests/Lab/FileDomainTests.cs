using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>A domain in a directory on a server of NFS, changed by the program's verbs on two hosts.</summary>
[Collection(nameof(SharedShare))]
[Trait("suite", "lab-nfs")]
public class FileDomainTests(SharedShare shared, ITestOutputHelper output)
{
    /// F1, and each state in which a killed SPM would have left the domain. The SPM stands still in the middle of a merge, cut off, until the server
    /// gives up its locks. No lock keeps a rename from being late: its host tries two, from the folder that it opened when it was SPM.
    [Fact(Explicit = true)]
    public Task An_SPM_may_stop_at_any_moment_and_changes_nothing_when_it_goes_on_after_its_successor() => shared.UseAsync(async share =>
    {
        var (first, second, domain) = (share.Clients[0], share.Clients[1], await LabDomain.CreateAsync(share));
        var merge = LabVerb.Start(first, $"volume merge top --domain {domain.Mounted}");
        var moments = await domain.CopyMomentsAsync(merge, until: $"grep -q LEGALITY=ILLEGAL images/*/{domain.Below}.meta");
        if (merge.Outcome.IsCompleted)
        {
            var ended = await merge.Outcome;
            var cause = ended.ExitCode == 0 ? "the server was too slow to see its illegal layer" : $"it failed: {ended.Excerpt}";
            Assert.Fail($"the merge exited with {ended.ExitCode} after {moments.Count} stops, because {cause}\n{Hang.Describe()}");
        }
        var go = Path.Combine(first.Share, "go");
        var late = first.RunAsync($"""
            cd {domain.Mounted}/dom_md/spm.d/[1-9]*
            mkdir made
            echo >{go}.ready
            until [ -e {go} ]; do sleep 0.2; done
            mv -T made {domain.Mounted}/images/{Guid.NewGuid()}
            mv {domain.Mounted}/images/*/{domain.Top}.meta .
            """);
        await LabWait.UntilAsync(LabWait.Patience, () => "the former SPM's host is in its folder", () => Task.FromResult(File.Exists($"{go}.ready")));

        await first.CutAsync();
        var create = LabVerb.Start(second, $"volume create next --size 1M --wait --domain {domain.Mounted}");
        moments = [.. moments, .. await domain.CopyMomentsAsync(create)];
        var made = await create.Outcome;
        Assert.True(made.ExitCode == 0, made.Excerpt);

        var before = await domain.NamesAsync();
        await first.JoinAsync();
        await File.WriteAllTextAsync(go, "");
        Assert.Equal(1, (await late).ExitCode);
        // Stopped, it could not end at its deadline: the kernel's timer killed it.
        Assert.Equal(137, (await merge.Outcome).ExitCode);
        Assert.Equal(before, await domain.NamesAsync());

        Assert.True(moments.Count > 8, $"{moments.Count}");
        await Task.WhenAll(moments.Append(await domain.CopyAsync()).Select(domain.SucceedAsync));
        output.WriteLine($"figure: {moments.Count} moments at which an SPM on files might have been killed, and nothing lost after any");
    });
}
