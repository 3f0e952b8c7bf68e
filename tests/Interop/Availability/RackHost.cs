using OvirtSpm.Interop.Cli;

namespace OvirtSpm.Interop.Availability;

/// <summary>A host of a <see cref="Rack"/>. Scripts stop at their first failing command.</summary>
sealed class RackHost(Rack rack, string name)
{
    /// <summary>Queries the node of the first domain without the start of a .NET process.</summary>
    public const string Get = "curl -fs --unix-socket /run/spm/api.sock http://localhost/v1";

    public string Name => name;

    public int Boots => File.ReadAllLines($"{rack.Folder}/{name}/boots").Length;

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
