using OvirtSpm.EndToEnd.Nodes;

namespace OvirtSpm.EndToEnd.Machines;

/// <summary>docs/guides/domains.md, typed on two machines.</summary>
[Trait("suite", "cluster")]
public sealed class SeveralDomainsTests : IAsyncLifetime
{
    const string One = "192.0.2.1", Two = "192.0.2.2";

    readonly string folder = Directory.CreateDirectory($"/var/tmp/spm-domains-{Guid.NewGuid():N}").FullName;
    readonly List<SimulatedMachine> machines = [];
    DomainHost a = null!, b = null!;
    string token = "";

    /// <summary>Typed on the second machine, for the first.</summary>
    string Remote => $"SPM_URL={One} SPM_TOKEN={token} spm";

    public async ValueTask InitializeAsync()
    {
        machines.Add(await SimulatedMachine.StartAsync("hosta", folder));
        machines.Add(await SimulatedMachine.StartAsync("hostb", folder));
        await SimulatedMachine.ConnectAsync(machines[0], One, machines[1], Two);
        (a, b) = (new(machines[0], folder), new(machines[1], folder));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var machine in machines)
        {
            await machine.DisposeAsync();
        }
        Directory.Delete(folder, recursive: true);
    }

    [Fact(Explicit = true)]
    public async Task Four_domains_share_one_port_and_one_token_and_the_first_one_is_replaced()
    {
        await AttachAsync();
        await OneEntranceAsync();
        await WorkAcrossAsync();
        await SilentHomeAsync();
        await ReplaceHomeAsync();
    }

    /// <summary>Writes to a frozen file system hang in the kernel, where not even SIGKILL ends them.</summary>
    [Fact(Explicit = true)]
    public async Task While_the_storage_of_one_domain_is_frozen_the_others_give_space_and_tokens_work()
    {
        string[] domains = ["main", "second", "nas"];
        await a.DoAsync($"""
            for name in main second nas; do
                truncate -s 4G {folder}/$name.fs; mkfs.ext4 -q {folder}/$name.fs; mount -m -o loop {folder}/$name.fs {folder}/$name
            done
            truncate -s 12G {folder}/main/lun {folder}/second/lun
            spm init --domain {folder}/main/lun --io-timeout 2 --watchdog-timeout 0 --watchdog none --yes
            spm domain attach second --domain {folder}/second/lun --create --yes
            spm domain attach nas --domain {folder}/nas --create --yes
            """);
        await a.StartAsync(["gateway", .. domains]);
        await a.ReadyAsync(One, hosts: 1);
        await HasAuthorityAsync();
        token = await a.DoAsync("spm access add ann --role operator");
        await b.DoAsync($"{Remote} status");
        foreach (var frozen in domains)
        {
            await a.DoAsync($"fsfreeze --freeze {folder}/{frozen}");
            try
            {
                await NodeCluster.WaitAsync($"the status names '{frozen}'", async () =>
                    (await a.TypeAsync("SPM_DOMAIN_TIMEOUT= spm status")).Error.Contains($"domain '{frozen}'", StringComparison.Ordinal));
                foreach (var other in domains.Except([frozen]))
                {
                    await b.DoAsync($"{Remote} volume create during-{frozen} --size 1G --domain {other}");
                    await a.DoAsync($"""
                        qemu-io -f qcow2 -c 'write -P 7 0 200M' -c 'read -P 7 0 200M' $(spm volume attach during-{frozen} --domain {other})
                        """);
                }
                var status = await a.TypeAsync("SPM_DOMAIN_TIMEOUT= spm status");
                Assert.Contains($"domain '{frozen}'", status.Error);
                Assert.Matches(@"(?m)^warning \(.*\): no watchdog", status.Output);
                NodeCluster.Report($"figure: with '{frozen}' frozen, spm status took {status.Took.TotalSeconds:0.0} s");
            }
            finally
            {
                await a.DoAsync($"fsfreeze --unfreeze {folder}/{frozen}");
            }
            // As systemd does with a node that was killed at its deadline.
            await a.KillAsync(frozen);
            await a.StartAsync(frozen);
            await a.ReadyAsync(One, hosts: 1);
            await b.DoAsync($"{Remote} domain check --domain {frozen}; {Remote} status");
        }
    }

    Task HasAuthorityAsync() =>
        NodeCluster.WaitAsync("the gateway has the CA", async () => (await a.TypeAsync($"curl -fs {One}:7400/v1/authority")).ExitCode == 0);

    async Task AttachAsync()
    {
        await a.DoAsync($"""
            cd {folder}; mkdir nas fast; truncate -s 14G big; truncate -s 10G small; truncate -s 1G disk
            mkfs.btrfs -q disk; mount -o loop disk fast
            spm init --domain nas --io-timeout 2 --yes
            spm domain attach Big --domain ./big --create --watchdog none --yes
            spm domain attach small --domain ./small --create --yes
            spm domain attach fast --domain ./fast --create --kind btrfs --yes
            spm domain guard show --domain ./small | grep '^guard  *on$'
            spm domain info --domain ./small | grep '^takeover  *quick'
            cp --sparse=always big snapshot
            """);
        await b.DoAsync($"spm join --domain {folder}/nas --yes; spm domain attach big --domain {folder}/big --watchdog none --yes");
        await Task.WhenAll(a.StartAsync("gateway", "main", "big", "small", "fast"), b.StartAsync("gateway", "main", "big"));
        await b.ReadyAsync(Two);
        await b.RefusedAsync($"spm domain attach twice --domain {folder}/nas --yes", "already attached as 'main'");
        await b.RefusedAsync($"spm domain attach copy --domain {folder}/snapshot --yes", "has the UUID of 'big'", "storage snapshot");
        await b.RefusedAsync($"spm domain attach big --domain {folder}/small --yes", "'big' is already attached");
        Assert.Equal("big.json", await b.DoAsync("ls /etc/spm/domains"));
        // While its gateway runs.
        await b.DoAsync($"spm domain attach small --domain {folder}/small --yes");
        await b.StartAsync("small");
        await Task.WhenAll(a.ReadyAsync(One), b.ReadyAsync(Two));
    }

    async Task OneEntranceAsync()
    {
        // The ports from 8400 carry only messages between hosts.
        Assert.Equal($"{One}:7400", await a.DoAsync("ss -Hltn | awk '$4 !~ /:840[012]$/ { print $4 }'"));
        await HasAuthorityAsync();
        token = await a.DoAsync("spm access add ann --role operator");
        var listed = (await b.JsonAsync($"{Remote} domain list --json")).EnumerateArray();
        Assert.Equal(
            ["main active", "big active", "fast active", "small active"],
            listed.Select(one => $"{one.GetProperty("name")} {one.GetProperty("state")}"));
        await b.RefusedAsync($"{Remote} domain set --domain big --state closed", "has the role operator");
        var curl = "curl -sk -o /dev/null -w '%{http_code} ' -H 'Spm-Caller: Admin root user'";
        Assert.Equal("401 401 200 404 200", await b.DoAsync($"""
            {curl} https://{One}:7400/v1/domains/big/volumes
            name=$(grep -oP '"uuid": "\K[^"]*' /etc/spm/domains/big.json).pool.spm.invalid
            {curl} --resolve $name:7400:{One} https://$name:7400/v1/volumes
            {curl} -H 'Authorization: Bearer {token}' https://{One}:7400/v1/domains/big/volumes
            {curl} -H 'Authorization: Bearer {token}' https://{One}:7400/v1/domains/nowhere/volumes
            {curl} https://{One}:7400/
            """));
        Assert.Equal("4", await a.DoAsync($"curl -fsS {One}:7400/metrics/pool | grep -c '^spm_domain_up.* 1$'"));
    }

    async Task WorkAcrossAsync()
    {
        await b.DoAsync($"""
            head -c 5M /dev/urandom >{folder}/image
            {Remote} volume import {folder}/image --format raw --alias debian --domain main
            spm volume template debian
            spm volume create web --parent debian
            spm snapshot create web --name first
            spm disk create db --template debian --domain small
            {Remote} volume create copy --from db --domain fast
            spm domain set --domain main --state closed
            spm volume create db --size 1G
            """);
        Assert.Equal(["big db", "fast copy", "main debian", "main web", "main web@first", "small db", "small debian"], await ListAsync());
        await a.RefusedAsync("spm volume delete db", "exists in the domains 'big' and 'small'", "--domain");
        await a.RefusedAsync("spm disk move copy --to-domain big", "copied but not moved", "spm volume export");
        await a.RefusedAsync("spm volume create --parent web --domain big", "only a template");
        await a.DoAsync($"spm volume delete db --domain {folder}/big");
        await SameAsImageAsync("copy");
    }

    /// <summary>The gateway starts again without the home domain, and with a token that it has never been shown.</summary>
    async Task SilentHomeAsync()
    {
        token = await a.DoAsync("spm access add bob --role operator");
        await NodeCluster.WaitAsync("the gateway has saved the token", async () =>
            (await a.TypeAsync("grep -q '\"bob\"' /var/lib/spm/identity/gateway.json")).ExitCode == 0);
        await a.KillAsync("gateway");
        await a.DoAsync($"kill -STOP {DomainHost.Pid("main")}");
        await a.StartAsync("gateway");
        await a.RefusedAsync("SPM_DOMAIN_TIMEOUT= spm status", "domain 'main': no response within 2 s");
        await a.KillAsync("main");
        await NodeCluster.WaitAsync("the gateway listens", async () => (await a.TypeAsync($"curl -fs {One}:7400/")).ExitCode == 0);
        await b.RefusedAsync($"{Remote} volume delete db", "cannot be looked up in domain 'main'", "Nothing was changed");
        await b.DoAsync($"{Remote} volume resize db 256M --domain small");
        var partial = await a.TypeAsync("spm volume list");
        Assert.True(partial.ExitCode == 1 && partial.Output.Contains(" copy") && partial.Error.Contains("domain 'main'"), $"{partial}");
        await a.StartAsync("main");
        await Task.WhenAll(a.ReadyAsync(One), b.ReadyAsync(Two));
    }

    async Task ReplaceHomeAsync()
    {
        await a.DoAsync("spm volume create huge --size 7G --format raw --no-zero --domain big; spm volume activate huge");
        await a.RefusedAsync("spm domain drain big", "no room for huge", "Nothing was changed");
        await a.RefusedAsync("spm domain detach big", "has active volumes");
        await b.DoAsync("""
            spm disk protect web; spm disk protect debian --domain main
            spm domain drain main --to-domain big &
            until task=$(curl -s --unix-socket /run/spm/api.sock http://localhost/v1/disk-tasks | grep -oE 'disk-[0-9]+-[0-9a-f]+'); do
                kill -0 $!; sleep 0.05
            done
            kill -9 $! || true
            spm task wait $task
            """);
        await a.RefusedAsync("spm volume delete web", "it is protected");
        await a.RefusedAsync("spm template delete debian --domain big --yes", "it is protected");
        Assert.Equal(["big debian", "big huge", "big web", "big web@first", "fast copy", "small db", "small debian"], await ListAsync());

        // Whichever host is the follower has to fetch the key through the other one's gateway.
        await Task.WhenAll(new[] { a, b }.Select(host => NodeCluster.WaitAsync($"{host.Name} has the CA key of 'big'", async () =>
            (await host.TypeAsync("ls /var/lib/spm/domains/big/identity/authority-*.key")).ExitCode == 0)));
        var former = Remote;
        var added = (await a.TypeAsync("spm access add carol --role viewer --domain big")).Succeeded();
        Assert.Contains("only once 'big' is the home domain", added.Error);
        token = added.Output.Trim();
        await a.RefusedAsync("spm domain detach main", "--home");
        await a.DoAsync("spm domain detach main --home big");
        await Task.WhenAll(a.KillAsync("main", "TERM"), a.KillAsync("gateway", "TERM"));
        await a.StartAsync("gateway");
        await HasAuthorityAsync();
        await b.RefusedAsync($"{former} status", "no token for the pool");
        Assert.Contains("first", await b.DoAsync($"{Remote} snapshot list web"));
        await SameAsImageAsync("web");
        await a.DoAsync("spm domain check --domain big");
    }

    Task SameAsImageAsync(string volume) =>
        a.DoAsync($"spm volume export {volume} {folder}/{volume}.raw --format raw; cmp {folder}/image {folder}/{volume}.raw");

    async Task<IEnumerable<string>> ListAsync() => (await a.JsonAsync("spm volume list --json")).EnumerateArray()
        .Select(volume => $"{volume.GetProperty("domainName")} {volume.GetProperty("alias")}").Order(StringComparer.Ordinal);
}
