using Microsoft.AspNetCore.Http;

namespace OvirtSpm.Api.Http;

/// <summary>The unknown names that a deletion ignores. Any other one, such as <c>dryRun</c>, may be meant to restrict it.</summary>
static class DeletionExtras
{
    /// <summary>The empty name stands for <c>_</c>, with which clients bypass caches.</summary>
    static readonly string[] remarks =
    [
        "", "request", "requestid", "correlationid", "traceid", "timestamp", "requester", "requestedby", "by", "user", "author",
        "reason", "comment", "note", "remark", "message", "description", "ticket",
    ];

    static readonly string[] ofOtherDeletions =
        ["force", "wipe", "discard", "withsnapshots", "keepparents", "pull", "bytespersecond", "role"];

    /// <param name="parameters">The parameters of the request's own route.</param>
    public static bool IsHarmless(string name, HttpRequest request, string? route, IEnumerable<string> parameters)
    {
        var plain = RequestFields.Plain(name);
        if (remarks.Contains(plain))
        {
            return true;
        }
        // The route would not read its own parameter from the body, and so would do something else than the caller asked for.
        if (parameters.Contains(plain, StringComparer.OrdinalIgnoreCase))
        {
            return false;
        }
        // A disk is always deleted with its snapshots.
        if (plain == "withsnapshots" && route == "/v1/disks/{disk}")
        {
            return bool.TryParse(request.Query[name], out var isWanted) && isWanted;
        }
        return ofOtherDeletions.Contains(plain);
    }
}
