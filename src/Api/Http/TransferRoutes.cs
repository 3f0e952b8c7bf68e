using System.Buffers;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace OvirtSpm.Api.Http;

/// <summary>
/// Disk transfers over HTTP, modeled on oVirt's imageio: PUT with Content-Range, PATCH for zeros, GET with Range, and <c>extents</c>.
/// </summary>
/// <remarks>
/// The data is always the raw disk content, never an image file. An upload thus cannot name a backing file, and needs no validation.
/// </remarks>
static class TransferRoutes
{
    public const int PieceBytes = 1 << 20;

    public static void Map(WebApplication app, INodeService node, MemoryPool<byte> memory, SavedMemoryGuard saved, AttemptGate attempts)
    {
        app.MapPost("/v1/uploads", Role.Operator, "volume import '{volume.alias|volume.volume}'",
            (UploadRequest request, string? purpose, HttpRequest http) => ApiServer.AtLeaderAsync(
                node, http, () => attempts.AdmitAsync(request.Volume, async () =>
                {
                    await saved.CheckAsync(request.Volume);
                    return await BeginAsync(node, http, purpose, node.Transfers.BeginUploadAsync(request));
                }), Created));
        app.MapPost("/v1/volumes/{volume}/downloads", Role.Operator, "volume export '{volume}'",
            (string volume, string? request, string? since, string? purpose, HttpRequest http) => ApiServer.AtLeaderAsync(
                node, http, () => BeginAsync(node, http, purpose, node.Transfers.BeginDownloadAsync(volume, request, since)), Created));
        app.MapGet("/v1/transfers/{transfer}", Role.Mover, (string transfer, HttpRequest http) =>
            ApiServer.AtLeaderAsync(node, http, () => Task.FromResult(node.Transfers.Get(transfer))));
        app.MapPost("/v1/transfers/{transfer}/finish", Role.Mover, "finish transfer {transfer}", (string transfer, HttpRequest http) =>
            ApiServer.AtLeaderAsync(node, http, () => FinishAsync(node, transfer, http)));
        app.MapDelete("/v1/transfers/{transfer}", Role.Operator, "task cancel {transfer}", (string transfer, HttpRequest http) =>
            ApiServer.AtLeaderAsync(node, http, () => Task.FromResult(TaskRoutes.Cancelled(node, http, node.Tasks.Cancel(transfer)))));
        app.MapGet("/v1/transfers/{transfer}/extents", Role.Operator, (string transfer, HttpRequest http) => ApiServer.AtLeaderAsync(
            node, http, async () => (await node.Transfers.Download(transfer).RunsAsync(http.HttpContext.RequestAborted)).Select(run => new ExtentReply(run.Start, run.Length, run.Zero, run.Same ? true : null))));
        app.MapMethods("/v1/transfers/{transfer}/content", ["PATCH"], Role.Operator, "write to transfer {transfer}",
            (string transfer, UploadChange change, HttpRequest http) =>
                ApiServer.AtLeaderAsync(node, http, () => ChangeAsync(node.Transfers, transfer, change, http.HttpContext.RequestAborted)));
        app.MapMethods("/v1/transfers/{transfer}/content", ["PUT"], Role.Operator, "write to transfer {transfer}",
            (string transfer, string? ranges, HttpRequest http) =>
            ApiServer.AtLeaderAsync(node, http, () => ranges is null
                ? PutAsync(node.Transfers, transfer, http, memory) : PutRangesAsync(node.Transfers, transfer, ranges, http, memory)));
        app.MapMethods("/v1/transfers/{transfer}/content", ["GET", "HEAD"], Role.Operator, what: null,
            (string transfer, string? ranges, HttpContext http) => ApiServer.AtLeaderAsync(
                node, http.Request, () => SendAsync(node.Transfers.Download(transfer), ranges, http, memory), _ => Results.Empty));
    }

    static async Task<TransferReply> BeginAsync(INodeService node, HttpRequest http, string? purpose, Task<TransferReply> beginning)
    {
        var transfer = await beginning;
        var what = Audit.DescriptionOf(http.HttpContext);
        if (purpose is "backup" or "restore")
        {
            node.Tasks.SetPurpose(transfer.Transfer, purpose);
            what += $" for a {purpose}";
        }
        var names = await DiskNaming.ReadAsync(node, http.RouteValues["volume"] as string);
        Operators.Note(node.History, http, what is null ? null : names.Apply(what));
        return transfer;
    }

    static IResult Created(TransferReply reply) => Results.Created($"/v1/transfers/{reply.Transfer}", reply);

    static async Task<VolumeReply> FinishAsync(INodeService node, string transfer, HttpRequest http)
    {
        var volume = await node.Transfers.FinishAsync(transfer);
        Audit.Describe(http.HttpContext, $"finish transfer {transfer} of '{volume.Alias ?? volume.Volume}'");
        return volume;
    }

    static async Task<TransferReply> ChangeAsync(IDiskTransfers transfers, string transfer, UploadChange change, CancellationToken gone)
    {
        var upload = transfers.Upload(transfer);
        if (change is UploadChange.Zero zero)
        {
            await upload.ZeroAsync(zero.Offset, zero.Size, gone);
        }
        if (change is UploadChange.FlushAll or UploadChange.Zero { Flush: true })
        {
            await upload.FlushAsync(gone);
        }
        return transfers.Get(transfer);
    }

    /// <summary>If the client disconnects, the data written so far is kept, and the rest can be sent in another request.</summary>
    static async Task<TransferReply> PutAsync(IDiskTransfers transfers, string transfer, HttpRequest http, MemoryPool<byte> memory)
    {
        var upload = transfers.Upload(transfer);
        var (offset, length) = Range(http, upload.SizeBytes);
        upload.Check(offset, length);
        using var buffer = memory.Rent(PieceBytes);
        for (var done = 0L; done < length;)
        {
            var piece = buffer.Memory[..(int)Math.Min(PieceBytes, length - done)];
            var came = await http.Body.ReadAtLeastAsync(piece, piece.Length, throwOnEndOfStream: false, http.HttpContext.RequestAborted);
            await upload.WriteAsync(offset + done, piece[..came], http.HttpContext.RequestAborted);
            done += came;
            if (came < piece.Length)
            {
                throw Refusal.Invalid($"the body ended after {done} of {length} bytes. Those were received; send the rest.");
            }
        }
        return transfers.Get(transfer);
    }

    static async Task<TransferReply> PutRangesAsync(
        IDiskTransfers transfers, string transfer, string ranges, HttpRequest http, MemoryPool<byte> memory)
    {
        var (upload, gone) = (transfers.Upload(transfer), http.HttpContext.RequestAborted);
        var runs = RangeList.Parse(ranges, upload.SizeBytes);
        if (DiskPiece.DataBytes(runs) != http.ContentLength)
        {
            throw Refusal.Invalid($"the ranges have {DiskPiece.DataBytes(runs)} bytes of data; send that as the Content-Length.");
        }
        using var buffer = memory.Rent(PieceBytes);
        foreach (var group in DiskPiece.Group(runs, PieceBytes))
        {
            var piece = new DiskPiece(group, buffer.Memory[..(int)DiskPiece.DataBytes(group)]);
            await http.Body.ReadExactlyAsync(piece.Data, gone);
            await upload.WriteAsync(piece, gone);
        }
        return transfers.Get(transfer);
    }

    static (long OffsetBytes, long LengthBytes) Range(HttpRequest http, long sizeBytes)
    {
        var length = http.ContentLength ?? throw Refusal.Invalid("the Content-Length header is missing.");
        if (http.Headers.ContentRange.Count == 0)
        {
            return (0, length);
        }
        if (!ContentRangeHeaderValue.TryParse(http.Headers.ContentRange.ToString(), out var range) || range is not { HasRange: true, Unit.Value: "bytes" })
        {
            throw Refusal.Invalid($"Content-Range '{http.Headers.ContentRange}' cannot be parsed; 'bytes FIRST-LAST/*' is expected.");
        }
        var hasWrongTotal = range.HasLength && range.Length != sizeBytes;
        if (range.To - range.From + 1 != length || hasWrongTotal)
        {
            var expected = hasWrongTotal ? $"the announced size of {sizeBytes} bytes" : $"the {length} bytes of the body";
            throw Refusal.Invalid($"Content-Range '{http.Headers.ContentRange}' contradicts {expected}.");
        }
        return (range.From!.Value, length);
    }

    static async Task<long> SendAsync(Download download, string? ranges, HttpContext http, MemoryPool<byte> memory)
    {
        await download.Opened.WaitAsync(http.RequestAborted);
        return await (ranges is null ? SendAsync(download.SizeBytes, download.ReadAsync, http, memory)
            : SendAsync(RangeList.Parse(ranges, download.SizeBytes), download.ReadAsync, http, memory));
    }

    /// <summary>Sends one range, or the whole content. A request for several ranges gets the whole content, as HTTP allows.</summary>
    /// <param name="unit">The required alignment of a range, in bytes.</param>
    /// <returns>The number of bytes sent.</returns>
    internal static async Task<long> SendAsync(long size, PieceStep read, HttpContext http, MemoryPool<byte> memory, int unit = 1)
    {
        var response = http.Response;
        var (from, length) = (0L, size);
        response.Headers.AcceptRanges = "bytes";
        if (http.Request.GetTypedHeaders().Range is { Unit.Value: "bytes", Ranges: { Count: 1 } ranges })
        {
            (from, length) = Inside(ranges.First(), size);
            if (from % unit != 0 || length % unit != 0)
            {
                throw Refusal.Invalid($"{length} bytes at {from} are not aligned to blocks of {unit} bytes.");
            }
            response.Headers.ContentRange = length > 0 ? $"bytes {from}-{from + length - 1}/{size}" : $"bytes */{size}";
            response.StatusCode = (int)(length > 0 ? HttpStatusCode.PartialContent : HttpStatusCode.RequestedRangeNotSatisfiable);
        }
        return await SendAsync([new DiskRun(from, length, Zero: false)], read, http, memory);
    }

    static async Task<long> SendAsync(List<DiskRun> runs, PieceStep read, HttpContext http, MemoryPool<byte> memory)
    {
        var (response, length) = (http.Response, DiskPiece.DataBytes(runs));
        response.ContentType = "application/octet-stream";
        response.ContentLength = length;
        if (HttpMethods.IsHead(http.Request.Method) || length == 0)
        {
            return 0;
        }
        using var buffer = memory.Rent(PieceBytes);
        var done = 0L;
        try
        {
            foreach (var group in DiskPiece.Group(runs, PieceBytes))
            {
                var piece = buffer.Memory[..(int)DiskPiece.DataBytes(group)];
                // Do not cancel the read when the client disconnects: it could still write to the buffer after that has been reused.
                await read(new DiskPiece(group, piece));
                await response.Body.WriteAsync(piece, http.RequestAborted);
                done += piece.Length;
            }
        }
        catch (Refusal) when (response.HasStarted)
        {
            // The headers have been sent. Abort, so that the client cannot mistake the partial body for a complete one.
            http.Abort();
        }
        catch (Refusal)
        {
            // Reset Content-Length and the other headers for the error response.
            response.Clear();
            throw;
        }
        return done;
    }

    static (long OffsetBytes, long LengthBytes) Inside(RangeItemHeaderValue range, long size)
    {
        var from = range.From ?? Math.Max(0, size - (range.To ?? 0));
        var to = range.From is null ? size - 1 : Math.Min(range.To ?? size - 1, size - 1);
        return (from, from > to ? 0 : to - from + 1);
    }
}
