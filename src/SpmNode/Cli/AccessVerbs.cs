using System.CommandLine;
using OvirtSpm.SpmNode.Domains;

namespace OvirtSpm.SpmNode.Cli;

/// <summary><c>spm access …</c>: access tokens for remote clients.</summary>
static class AccessVerbs
{
    static readonly Option<string> lun = CommonOptions.Lun();
    static readonly Option<string> url = CommonOptions.Url();
    static readonly Option<int?> sectorSize = CommonOptions.SectorSize();
    static readonly Option<bool> wait = CommonOptions.Wait();
    static readonly Option<bool> json = CommonOptions.Json();
    static readonly Argument<string> name = new("NAME") { Description = "name of the user or client, e.g. prometheus or \"Ann's laptop\"" };

    public static Command Create() => new("access", "Access to the pool from other machines") { List(), Add(), Remove(), Ca() };

    static Command List()
    {
        var command = new Command("list", "List the access tokens and when they expire.") { lun, url, sectorSize, json };
        command.SetAction(async parsed =>
        {
            await using var pool = StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, lun, url), sectorSize);
            var access = await pool.AskAsync(new ListGrantsRequest());
            if (parsed.GetValue(json))
            {
                Output.WriteJson(access);
                return;
            }
            Output.WriteTable(["NAME", "ROLE", "CREATED", "EXPIRES", "BY", "TOKEN"],
                access.Grants.Where(grant => grant.Role != "mover" || !(grant.Ends <= DateTimeOffset.UtcNow)).Select(grant => new[]
            {
                grant.Name, grant.Role, Day(grant.Made),
                grant.Ends is not { } ends ? "never" : ends <= DateTimeOffset.UtcNow ? $"{Day(ends)}, expired" : Day(ends),
                grant.By ?? "", $"{AccessToken.Kind}.{access.Pin}.{grant.Number}.…",
            }));
        });
        return command.In(DomainScope.Home);
    }

    static Command Add()
    {
        var role = new Option<string>("--role") { Description = "role that the token grants", Required = true };
        role.AcceptOnlyFromAmong("metrics", "viewer", "operator", "admin");
        var lasts = new Option<string?>("--for")
        {
            Description = "lifetime: 90m (minutes), 12h, 90d, 8w; by default the token is valid until it is removed",
        };
        var command = new Command("add", "Create an access token. The token is shown only once.")
            { name, role, lasts, lun, url, wait, sectorSize, json };
        command.SetAction(async parsed =>
        {
            var secret = AccessToken.NewSecret();
            var given = parsed.GetValue(lasts);
            var ends = given is null ? (DateTimeOffset?)null
                : DateTimeOffset.UtcNow + (TypedSpan.Parse(given) ?? throw Refusal.Invalid(
                    $"'{given}' is not a duration: expected 90m (minutes), 12h, 90d or 8w."));
            await using var pool = StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, lun, url), sectorSize, wait);
            var grant = await pool.AskAsync(new AddGrantRequest(parsed.GetValue(name)!, parsed.GetValue(role)!, AccessToken.HashOf(secret), ends));
            var token = new AccessToken(grant.Pin!, grant.Number, secret).Reveal();
            if (parsed.GetValue(json))
            {
                Output.WriteJson(new AccessAddReply(grant.Name, grant.Role, grant.Ends, token));
                return;
            }
            Console.Out.WriteLine(token);
            await Console.Error.WriteLineAsync(PlainText.Indented(
                $"spm: '{grant.Name}' has the role {grant.Role}{(grant.Ends is { } end ? $" until {Day(end)}" : "")}. This token is not "
                + "shown again.\nOn the other machine: SPM_TOKEN=TOKEN SPM_URL=HOST spm …; other clients send 'Authorization: Bearer "
                + "TOKEN' over https and trust the certificate that 'spm access ca' prints."));
            if (DomainRoute.Current is { Chosen: { } chosen, All: [var home, ..] } && chosen.Name != home.Name)
            {
                CommandContext.Note($"the gateway accepts this token only once '{chosen.Name}' is the home domain, not '{home.Name}'");
            }
        });
        return command.In(DomainScope.Home);
    }

    static Command Remove()
    {
        var command = new Command("remove", "Revoke an access token. Takes effect on every host within seconds.")
            { name, lun, url, wait, sectorSize, json };
        command.SetAction(async parsed =>
        {
            await using var pool = StorageKinds.OpenPool(parsed, CommonOptions.Target(parsed, lun, url), sectorSize, wait);
            var gone = await pool.AskAsync(new RemoveGrantRequest(parsed.GetValue(name)!));
            if (parsed.GetValue(json))
            {
                Output.WriteJson(gone);
                return;
            }
            Console.Out.WriteLine($"revoked the access of '{PlainText.Line(gone.Name)}'");
        });
        return command.In(DomainScope.Home);
    }

    static Command Ca()
    {
        var renew = new Option<bool>("--renew")
        {
            Description = "create a new CA, e.g. after a host was stolen; "
                + "spm then accepts older tokens only with the new second part that 'spm access list' prints",
        };
        var command = new Command("ca", "Print the pool's CA certificate, with which browsers, curl and Prometheus can verify every host.")
            { renew, url, json };
        command.SetAction(async parsed =>
        {
            await using var node = CommonOptions.NodeAt(parsed, url, TimeSpan.FromSeconds(20));
            var authority = parsed.GetValue(renew) ? await node.RenewAuthorityAsync() : await node.AskAsync(new AuthorityRequest());
            if (parsed.GetValue(json))
            {
                Output.WriteJson(authority);
                return;
            }
            await Console.Out.WriteAsync(authority.Certificate);
        });
        return command.In(DomainScope.Home);
    }

    /// <summary>Formats a date, with the time of day if it is within two days of now.</summary>
    static string Day(DateTimeOffset time) => (time - DateTimeOffset.UtcNow).Duration() < TimeSpan.FromDays(2) ? $"{time.UtcDateTime:yyyy-MM-dd HH:mm} UTC" : $"{time.UtcDateTime:yyyy-MM-dd}";
}
