using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm lease …</c>: shows and manages the leases on the storage.</summary>
static class LeaseVerbs
{
    static readonly Option<string> lun = CommonOptions.Lun();
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> wait = CommonOptions.Wait();
    static readonly RequestIds ids = new(0, Guid.NewGuid());

    /// <summary>For commands that hold or repair a lease. They join under a host id of their own, so nodes may be running.</summary>
    static readonly Option<string> held = new("--lun", "--domain")
    {
        Description = "the domain: " + CommonOptions.Place + "; nodes may be running",
        Required = true,
    };

    public static Option<string> Name() => new("--name")
    {
        Description = "lease name: 1 to 48 letters, digits, '-', '_' and '.'",
        Required = true,
    };

    public static Command Create() => new("lease", "Leases on the LUN: host and SPM leases (show), and named leases")
    {
        Show(), CreateLease(), List(), FullCommands.Create("lease hold"), FullCommands.Create("lease release"),
        FullCommands.Create("lease repair"), RebuildIndex(), Delete(),
    };

    public static Command Hold() => LeaseHoldVerb.Create(held, sectorSize);

    public static Command Release() => LeaseRepairVerbs.Release(held, sectorSize, json);

    public static Command Repair() => LeaseRepairVerbs.Repair(held, sectorSize, json);

    static Command CreateLease()
    {
        var name = Name();
        return Verb("create", "Create a named lease.", writes: true, (parsed, pool) => AskAsync(
            parsed, pool, new CreateLeaseRequest(parsed.GetValue(name)!, ids.Next()), created => Console.Out.WriteLine(
                $"created the lease '{created.Name}' at byte {created.OffsetBytes} of the volume 'xleases'")), name);
    }

    static Command Delete()
    {
        var name = Name();
        return Verb("delete", "Delete a free named lease, while no 'spm lease hold' runs.", writes: true, async (parsed, pool) =>
        {
            var deleted = await pool.AskAsync(new DeleteLeaseRequest(parsed.GetValue(name)!));
            Output.Print(parsed.GetValue(json), deleted, $"deleted the lease '{deleted.Name}'");
            return 0;
        }, name);
    }

    static Command RebuildIndex() => Verb("rebuild-index", "Rebuild the index of named leases from the leases on the LUN.",
        writes: true, async (parsed, pool) =>
    {
        var (names, unnamed) = await pool.AskAsync(new RebuildLeasesRequest());
        if (parsed.GetValue(json))
        {
            Output.WriteJson(names);
        }
        else
        {
            Console.Out.WriteLine($"the index lists {names.Count} "
                + $"{(names.Count == 1 ? "lease" : "leases")}{(names.Count > 0 ? ": " : "")}{string.Join(", ", names)}");
        }
        foreach (var problem in unnamed)
        {
            Console.Error.WriteLine($"spm: {problem}");
        }
        return unnamed.Count == 0 ? 0 : 1;
    });

    static Command List() => Verb("list", "List the named leases with their holders and versions.", writes: false, (parsed, pool) => AskAsync(parsed, pool, new ListLeasesRequest(), leases =>
    {
        Output.WriteTable(["LEASE", "STATE", "HOLDER", "VERSION", "OFFSET"], leases.Select(lease => new[]
        {
            lease.Name, lease.State, lease.OwnerId is { } id ? $"{(lease.OwnerName is null ? "" : $"{lease.OwnerName}, ")}host id {id}" : "", $"{lease.Version}", $"{lease.OffsetBytes}",
        }));
        foreach (var lease in leases.Where(lease => lease.Problem is not null))
        {
            Console.Error.WriteLine($"spm: {lease.Name}: {lease.Problem}");
        }
    }));

    static Command Show() => Verb("show", "Show which host ids are in use, and who holds the SPM lease.", writes: false, (parsed, pool) => AskAsync(parsed, pool, new ShowLeasesRequest(), held =>
    {
        Output.WriteTable(["HOST ID", "NAME", "GENERATION", "TIMESTAMP", "T"], held.Hosts.Select(host => host.Error is { } error
            ? [$"{host.HostId}", $"damaged: {error} at byte {host.OffsetBytes} of 'ids'", "", "", ""]
            : new[] { $"{host.HostId}", host.Name ?? "", $"{host.Generation}", host.Timestamp == 0 ? "free" : $"{host.Timestamp}", $"{host.IoTimeoutSeconds} s" }));
        Console.Out.WriteLine();
        Console.Out.WriteLine(held.Error is { } damage ? $"SPM lease: damaged: {damage}"
            : $"SPM lease: version {held.Version}, {(held.Timestamp == 0 ? $"free (last host id {held.Owner})" : $"host id {held.Owner} generation {held.Generation}")}");
    }));

    static async Task<int> AskAsync<TReply>(ParseResult parsed, IStoragePool pool, IPoolRequest<TReply> request, Action<TReply> print)
    {
        var reply = await pool.AskAsync(request);
        if (parsed.GetValue(json))
        {
            Output.WriteJson(reply);
        }
        else
        {
            print(reply);
        }
        return 0;
    }

    static Command Verb(string name, string what, bool writes, Func<ParseResult, IStoragePool, Task<int>> act, params Option[] more)
    {
        var command = new Command(name, what);
        foreach (var option in (Option[])[.. more, lun, url, sectorSize, .. writes ? (Option[])[wait] : [], json])
        {
            command.Add(option);
        }
        command.SetAction(async parsed =>
        {
            await using var pool = StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, lun, url), sectorSize, writes ? wait : null);
            return await act(parsed, pool);
        });
        return command.In(DomainScope.Home);
    }
}
