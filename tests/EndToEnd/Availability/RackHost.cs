using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.Tools.Bench;

namespace OvirtSpm.EndToEnd.Availability;

/// <summary>A host of a <see cref="Rack"/>. Scripts stop at their first failing command.</summary>
sealed class RackHost(Rack rack, string name)
{
    /// <summary>Queries the node of the first domain without the start of a .NET process.</summary>
    public const string Get = "curl -fs --unix-socket /run/spm/api.sock http://localhost/v1";

    readonly Lock gate = new();
    volatile List<LunRequest>? queued;

    public string Name => name;

    public int Boots => File.ReadAllLines($"{rack.Folder}/{name}/boots").Length;

    /// <summary>In a rack with paths, every request of this host to the first LUN fails. Setting this ends the queueing.</summary>
    public bool HasNoPath
    {
        get;
        set
        {
            lock (gate)
            {
                (field, var waiting, queued) = (value, queued, null);
                waiting?.ForEach(Serve);
            }
        }
    }

    /// <summary>Holds this host's requests to the first LUN, as multipath does without a path.</summary>
    public void Queue() => queued = [];

    public void Serve(LunRequest request)
    {
        lock (gate)
        {
            if (queued is not null)
            {
                queued.Add(request);
            }
            else if (HasNoPath)
            {
                request.Fail();
            }
            else
            {
                request.Complete(_ => false);
            }
        }
    }

    public Task<CliResult> TypeAsync(string script) => rack.RunAsync("on", name, script);

    public async Task<string> DoAsync(string script) => (await TypeAsync(script)).Succeeded().Output.Trim();

    public async Task<CliResult> RefusedAsync(string script, params string[] words)
    {
        var ended = await TypeAsync(script);
        Assert.True(ended.ExitCode != 0 && words.All((ended.Output + ended.Error).Contains), $"{ended}");
        return ended;
    }

    public Task UntilAsync(string condition) =>
        Rack.UntilAsync($"{name}: {condition}", async () => (await TypeAsync(condition)).ExitCode == 0);

    /// <summary>Until the host has booted, its scripts would see this machine's directories.</summary>
    public Task ReadyAsync() => UntilAsync("test -e /run/booted; rack ready");

    public Task PowerAsync(string state) => rack.DoAsync("power", name, state);

    public Task BecomeSpmAsync() => UntilAsync($$"""
        {{Get}}/status | grep '"role":"leading"' || { {{Get}}/handover -H 'Content-Type: application/json' -d '{"to":"{{name}}"}'; false; }
        """);
}
