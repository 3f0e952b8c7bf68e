using System.Text.Json;
using OvirtSpm.Formats.Volume;
using OvirtSpm.Storage.Block.Domain;
using OvirtSpm.Storage.Block.Kernel;

namespace OvirtSpm.Tools.Bench;

/// <summary>Measures a host with many nearly full block domains, with an empty domain for comparison.</summary>
sealed class DomainsBench(RunDirectory run, ChildProcesses children, CancellationToken stop)
{
    /// <summary>Gives 20,000 volumes with twelve domains.</summary>
    const int VolumesEach = 1667;

    const int ListRounds = 7, ActivationRounds = 301;

    public async Task<IReadOnlyList<PoolFigure>> RunAsync(int count)
    {
        var settings = Directory.CreateDirectory(run.At("etc/domains"));
        // The names are short because they are part of socket paths. The first domain is the empty one.
        var names = Enumerable.Range(0, count + 1).Select(number => $"d{number}").ToList();
        var luns = await Task.WhenAll(names.Select(name => CreateAsync(name, name == names[0] ? 0 : VolumesEach)));
        var nodes = await Task.WhenAll(names.Zip(luns, (name, lun) => BenchDomain.LeadAsync(run, children, lun, name, stop)));
        foreach (var (name, lun) in names.Zip(luns).Skip(1))
        {
            await File.WriteAllTextAsync($"{settings}/{name}.json", JsonSerializer.Serialize(new { lun, state = run.At(name) }), stop);
        }
        await Task.Delay(PoolBench.Rest, stop);
        var pool = $"{count} domains, {count * VolumesEach} volumes";
        var lists = await Timing.MillisecondsAsync(ListRounds, () => ListAsync(settings.Parent!.FullName, count * VolumesEach));
        var activations = await ActivateAsync(nodes[..2]);
        Array.ForEach(nodes, node => node.Process.Kill());
        return
        [
            new(pool, "spm volume list, the first time", Math.Round(lists[0]), "ms"),
            new(pool, "spm volume list", Math.Round(Percentile.Of(lists, 0.5)!.Value), "ms"),
            new(pool, "one activation", activations[1], "ms"), new("an empty domain", "one activation", activations[0], "ms"),
        ];
    }

    async Task ListAsync(string settings, int volumes)
    {
        var listed = await children.RunAsync(NodeProcess.ProgramPath, ["volume", "list"], TimeSpan.FromMinutes(2), stop,
            new Dictionary<string, string> { ["SPM_CONFIG_DIR"] = settings, ["SPM_URL"] = "", ["SPM_DOMAIN_TIMEOUT"] = "60" });
        if (listed.ExitCode != 0 || listed.Output.AsSpan().Count(" ready ") != volumes)
        {
            throw Refusal.Unavailable($"'spm volume list' did not list {volumes} volumes: {listed.Excerpt}");
        }
    }

    /// <summary>Alternates between the nodes, so that both see the same background load.</summary>
    async Task<double[]> ActivateAsync(NodeProcess[] nodes)
    {
        var times = Array.ConvertAll(nodes, _ => new List<double>());
        await Task.WhenAll(nodes.Select(node => node.CreateVolumeAsync(new($"{Guid.NewGuid()}", null, 1L << 30, "cow", "db"), stop)));
        while (times[0].Count < ActivationRounds)
        {
            foreach (var (node, own) in nodes.Zip(times))
            {
                own.Add(await Timing.MillisecondsAsync(() => node.Api.ActivateAsync("db", readOnly: false).WaitAsync(stop)));
                await node.Api.DeactivateAsync("db").WaitAsync(stop);
            }
        }
        return Array.ConvertAll(times, own => Math.Round(Percentile.Of(own, 0.5)!.Value, 2));
    }

    async Task<string> CreateAsync(string name, int volumes)
    {
        var path = await BenchDomain.CreateAsync(run, children, $"{name}.lun", 400L << 30, BenchDomain.DefaultTimeout, stop);
        using var domain = await PoolDomain.OpenAsync(LunAccess.OpenLun(path, readOnly: false));
        var pool = new OfflineVolumes(domain);
        for (var number = 1; number <= volumes; number++)
        {
            pool.Create(new(Guid.NewGuid(), Guid.NewGuid(), VolumeFormat.Raw, domain.Group.ExtentSizeBytes, $"vm{number}", true));
        }
        await pool.CommitAsync(stop);
        return path;
    }
}
