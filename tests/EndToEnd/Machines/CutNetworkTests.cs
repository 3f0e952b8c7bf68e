using System.Globalization;
using OvirtSpm.EndToEnd.Cli;
using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>Three machines whose storage goes on while the network of one of them is cut.</summary>
[Trait("suite", "cluster")]
public sealed class CutNetworkTests : IAsyncDisposable
{
    readonly CliLun lun = CliLun.Of(40 * CliLun.Gib);
    readonly string folder = Directory.CreateTempSubdirectory("spm-machines-").FullName;
    readonly List<SimulatedMachine> machines = [];

    async Task StartAsync(string messages)
    {
        foreach (var name in new[] { "hosta", "hostb", "hostc", "switch" })
        {
            machines.Add(await SimulatedMachine.StartAsync(name, folder));
        }
        await SimulatedMachine.ConnectAsync(machines[3], [.. machines.Take(3).Select((machine, i) => (machine, AddressOf(i)))]);
        (await machines[0].TypeAsync($"spm domain create --lun {lun.Path} --io-timeout 1 --watchdog-timeout 0")).Succeeded();
        await Task.WhenAll(machines.Take(3).Select((machine, i) =>
            machine.StartNodeAsync($"spm node --lun {lun.Path} --host-id {i + 1} --listen {AddressOf(i)}:7400 --messages {messages}")));
        await NodeCluster.WaitAsync("every host reaches the two others", async () =>
        {
            foreach (var i in new[] { 0, 1, 2 })
            {
                if (!(await AskAsync(i, "metrics")).Contains("\nspm_peers_reached 2\n", StringComparison.Ordinal))
                {
                    return false;
                }
            }
            return true;
        });
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var machine in machines)
        {
            await machine.DisposeAsync();
        }
        lun.Dispose();
        Directory.Delete(folder, recursive: true);
    }

    [Fact(Explicit = true)]
    public async Task R32_an_SPM_behind_a_firewall_that_lets_only_new_outgoing_connections_pass_gives_the_role_away()
    {
        await StartAsync("akka");
        var spm = await LeaderAsync(0);

        (await machines[spm].TypeAsync("""
            for port in $(ss -Htan state listening state established | awk '{ sub(/.*:/, "", $4); print $4 }' | sort -u); do
                ip rule add ipproto tcp sport $port blackhole
            done
            """)).Succeeded();

        await NodeCluster.WaitAsync("another host leads", async () => await LeaderAsync((spm + 1) % 3) is >= 0 and var now && now != spm);
        Assert.Contains("no longer SPM: this host reaches 0 of 2 other hosts", machines[spm].Log, StringComparison.Ordinal);
    }

    /// The SPM renews its lease on the LUN all the time: without messages it would stay SPM for ever, and no guest elsewhere would get space.
    [Theory]
    [InlineData("akka", 78)]
    [InlineData("http", 0)]
    public async Task An_SPM_that_nobody_reaches_gives_the_role_away_and_the_others_get_space(string messages, int seconds)
    {
        await StartAsync(messages);
        var spm = await LeaderAsync(0);
        var asking = (spm + 1) % 3;
        (await machines[spm].TypeAsync($"spm volume create --size 200G --alias db --url http://{AddressOf(spm)}:7400")).Succeeded();
        (await machines[asking].TypeAsync($"spm volume activate db --url http://{AddressOf(asking)}:7400")).Succeeded();

        await machines[spm].PlugAsync(false);
        var took = await NodeCluster.WaitAsync("another host leads", async () =>
            await LeaderAsync(asking) is var now && now >= 0 && now != spm);
        NodeCluster.Report($"the SPM's cable is pulled until another host leads: {took.TotalSeconds:0.0} s");
        Assert.Contains("no longer SPM: this host reaches 0 of 2 other hosts", machines[spm].Log, StringComparison.Ordinal);

        var answers = (await machines[asking].TypeAsync(ExtendEachHalfSecond(AddressOf(asking), seconds))).Succeeded().Output
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var done = answers.Count(line => line.Contains(" 200 ", StringComparison.Ordinal));
        NodeCluster.Report($"after that, {done} of {answers.Length} extends were done");
        Assert.True(answers.Length >= 30 && done >= 0.95 * answers.Length, string.Join('\n', answers));
        var next = await LeaderAsync(asking);
        Assert.Contains("cannot reach it over the network",
            (await machines[asking].TypeAsync($"spm status --url http://{AddressOf(asking)}:7400")).Succeeded().Output,
            StringComparison.Ordinal);
        Assert.Contains(" unreachable ",
            (await machines[asking].TypeAsync($"spm host list --url http://{AddressOf(asking)}:7400")).Succeeded().Output,
            StringComparison.Ordinal);

        await machines[spm].PlugAsync(true);
        var healed = await NodeCluster.WaitAsync("the host whose cable was pulled reaches the others", async () =>
            (await AskAsync(spm, "metrics")).Contains("\nspm_peers_reached 2\n", StringComparison.Ordinal));
        NodeCluster.Report($"the cable is back until all reach each other: {healed.TotalSeconds:0.0} s");
        Assert.Equal(next, await LeaderAsync(spm));
    }

    static string AddressOf(int machine) => $"192.0.2.{machine + 1}";

    /// <returns>Who leads as this machine's node sees it; -1 when nobody does.</returns>
    async Task<int> LeaderAsync(int asked)
    {
        var status = (await machines[asked].TypeAsync($"spm status --url http://{AddressOf(asked)}:7400 --json")).Succeeded().Json;
        return status.TryGetProperty("leaderId", out var id) ? id.GetInt32() - 1 : -1;
    }

    async Task<string> AskAsync(int machine, string path) => (await machines[machine].TypeAsync(
        $"exec 3<>/dev/tcp/{AddressOf(machine)}/7400; printf 'GET /{path} HTTP/1.1\\r\\nHost: 192.0.2.1\\r\\nConnection: close\\r\\n\\r\\n' >&3; cat <&3")).Succeeded().Output.Replace("\r", "", StringComparison.Ordinal);

    /// <summary>Prints the first line of each answer. Asks again for what was not done.</summary>
    static string ExtendEachHalfSecond(string address, int seconds) => string.Create(CultureInfo.InvariantCulture, $$"""
        size=1
        for ((asked = 0; SECONDS < {{seconds}} || asked < 30; asked++)); do
            body='{"sizeBytes":'$((size * 128 << 20))'}'
            exec 3<>/dev/tcp/{{address}}/7400
            printf 'POST /v1/volumes/db/extend HTTP/1.1\r\nHost: 192.0.2.1\r\nContent-Type: application/json\r\nContent-Length: %s\r\nConnection: close\r\n\r\n%s' ${#body} "$body" >&3
            IFS= read -r -t 15 line <&3 || line='no answer'
            exec 3<&-
            echo "$line"
            [[ $line == *' 200 '* ]] && ((size += 1))
            sleep 0.5
        done
        exit 0
        """);
}
