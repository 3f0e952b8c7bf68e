using System.Reflection;
using OvirtSpm.Contracts;
using OvirtSpm.Storage.Local;
using OvirtSpm.VolumeOps;

namespace OvirtSpm.Local.Tests;

/// One idea of a template: copied once however many ask, and left as it is by everybody.
[Trait("suite", "local")]
public class TemplateTests(BtrfsDisk disk)
{
    [Fact]
    public async Task Ten_machines_at_once_cause_one_fetch()
    {
        var far = new ScriptedTemplates();
        var gate = new TaskCompletionSource();
        far.Gate = gate.Task;
        await using var pool = await disk.OwnAsync(far);
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "raw", "deb"));
        var making = Enumerable.Range(0, 10).Select(number => pool.CreateAsync($"vm{number}", parent: "deb")).ToList();
        await far.Begun.Task;
        gate.SetResult();
        await Task.WhenAll(making);
        Assert.Equal(1, far.Opened);
        Assert.Equal(11, (await pool.Pool.AskAsync(new ListVolumesRequest())).Count);
    }

    [Fact]
    public async Task A_fetch_ends_with_the_last_who_wait_for_it_and_leaves_nothing()
    {
        var far = new ScriptedTemplates { Gate = new TaskCompletionSource().Task };
        await using var pool = await disk.OwnAsync(far);
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "raw", "deb"));
        using CancellationTokenSource one = new(), two = new();
        Seen[] seen = [new(), new()];
        var fetches = new[] { one, two }.Zip(seen, (stop, told) => pool.Pool.AskAsync(new FetchTemplateRequest("deb"), told, stop.Token)).ToList();
        // That the copy has begun does not say that both wait for it; that both are told of it does.
        await Task.WhenAll(seen[0].Progress.Task, seen[1].Progress.Task, far.Begun.Task).WaitAsync(TimeSpan.FromMinutes(2));
        one.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => fetches[0]);
        Assert.Single(Directory.EnumerateDirectories($"{pool.Path}/part"));
        two.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => fetches[1]);
        Assert.Empty(Directory.EnumerateDirectories($"{pool.Path}/part"));
        Assert.Equal("elsewhere", (await pool.InfoAsync("deb")).State);

        // Whoever asks then begins anew.
        far.Gate = Task.CompletedTask;
        Assert.Equal("ready", (await pool.Pool.AskAsync(new FetchTemplateRequest("deb"))).State);
        Assert.Equal(2, far.Opened);
    }

    [Fact]
    public async Task A_fetch_that_fails_is_told_to_all_and_tried_again_by_the_next()
    {
        var far = new ScriptedTemplates { Fails = Refusal.Unavailable("the share is gone.") };
        await using var pool = await disk.OwnAsync(far);
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "raw", "deb"));
        Assert.Equal("the share is gone.", (await Assert.ThrowsAsync<Refusal>(() => pool.CreateAsync("vm", parent: "deb"))).Message);
        Assert.Empty(Directory.EnumerateDirectories($"{pool.Path}/part"));
        far.Fails = null;
        await pool.CreateAsync("vm", parent: "deb");
    }

    /// Over all that a pool answers, so that a new request cannot be forgotten.
    [Fact]
    public async Task Nothing_changes_a_template()
    {
        await using var pool = await disk.OwnAsync();
        await pool.Pool.AskAsync(new AddTemplateRequest($"{Guid.NewGuid()}", "test:a", "raw", "deb"));
        await pool.Pool.AskAsync(new FetchTemplateRequest("deb"));
        var about = typeof(IPoolRequest).Assembly.GetTypes().Where(type => type.IsAssignableTo(typeof(IPoolRequest)) && type is { IsAbstract: false, IsInterface: false }).ToList();
        var refused = 0;
        foreach (var type in about.Where(type => type.GetProperty("Volume")?.PropertyType == typeof(string)
            && type != typeof(CreateVolumeRequest) && type != typeof(AddGrantRequest) && !type.IsAssignableTo(typeof(ArrivalRequest))))
        {
            var request = (IPoolRequest)Make(type);
            if (request.OnlyReads || request is MeasureVolumeRequest || PartRules.AllowsOnTemplate(request, isLocal: true))
            {
                continue;
            }
            var refusal = await Assert.ThrowsAsync<Refusal>(() => request.AskAsync(pool.Pool));
            Assert.True(refusal.Reason == PartRules.IsTemplate, $"{type.Name}: {refusal.Message}");
            refused++;
        }
        Assert.True(refused >= 7, $"{refused} requests were tried");
        Assert.Equal(PartRules.IsTemplate, (await Assert.ThrowsAsync<Refusal>(() => pool.Pool.AttachAsync("deb", readOnly: true))).Reason);
        Assert.Equal("new", (await pool.Pool.AskAsync(new VolumeChange.Rename("new") { Volume = "deb" })).Alias);
        await pool.CreateAsync("vm", parent: "new");
        await pool.Pool.AskAsync(new ForgetTemplateRequest("new"));
        Assert.Equal(["vm"], (await pool.Pool.AskAsync(new ListVolumesRequest())).Select(volume => volume.Alias));
    }

    [Fact]
    public async Task A_volume_becomes_a_template_and_machines_are_made_from_it()
    {
        await using var pool = await disk.OwnAsync();
        var volume = await pool.CreateAsync("golden");
        Assert.Equal("template", (await pool.Pool.AskAsync(new VolumeChange.MakeTemplate { Volume = "golden" })).Role);
        Assert.False(Directory.Exists($"{pool.Path}/vol/{volume.Volume}"));
        await pool.CreateAsync("vm", parent: "golden");
        await pool.DisposeAsync();
        await using var again = await disk.OwnAsync(pool.Path);
        Assert.Equal(("template", "ready"), ((await again.InfoAsync("golden")).Role, (await again.InfoAsync("golden")).State));
    }

    static object Make(Type type)
    {
        var constructor = type.GetConstructors(BindingFlags.Instance | BindingFlags.Public).MaxBy(one => one.GetParameters().Length)!;
        var made = constructor.Invoke([.. constructor.GetParameters().Select(parameter =>
            parameter switch
            {
                { Name: "Volume" } => "deb",
                { Name: "Request" } => null,
                _ when parameter.ParameterType == typeof(string) => "x",
                _ when parameter.ParameterType == typeof(long) => 1L << 30,
                _ => parameter.HasDefaultValue ? parameter.DefaultValue : null,
            })]);
        type.GetProperty("Volume")!.SetValue(made, "deb");
        return made;
    }

    sealed class Seen : IProgress<double>
    {
        public TaskCompletionSource Progress { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void Report(double value)
        {
            if (value > 0)
            {
                Progress.TrySetResult();
            }
        }
    }
}
