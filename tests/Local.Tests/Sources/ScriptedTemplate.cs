using OvirtSpm.Contracts;
using OvirtSpm.Storage.Local.Templates;
using OvirtSpm.VolumeOps.Images;

namespace OvirtSpm.Local.Tests.Sources;

/// <summary>A template that answers, or does not, when the test says so.</summary>
sealed class ScriptedTemplate(byte[] content) : ITemplateSource, ITemplatePieces
{
    int reads, openings, closings;

    public int Reads => reads;

    public int Openings => openings;

    public int Closings => closings;

    /// <summary>Asked before each read; throws where that is to fail.</summary>
    public Func<long, Task> Before { get; set; } = _ => Task.CompletedTask;

    public string? Edition { get; set; } = "first";

    public long SizeBytes => (content.Length + 4095) / 4096 * 4096;

    public ITemplatePieces Pieces => this;

    public Task<ITemplateSource> OpenAsync(CancellationToken stop)
    {
        Interlocked.Increment(ref openings);
        return Task.FromResult<ITemplateSource>(this);
    }

    public async Task ReadAsync(long offsetBytes, Memory<byte> buffer, CancellationToken stop)
    {
        Interlocked.Increment(ref reads);
        await Before(offsetBytes);
        buffer.Span.Clear();
        content.AsSpan((int)offsetBytes, Math.Min(buffer.Length, content.Length - (int)offsetBytes)).CopyTo(buffer.Span);
    }

    public Task<IReadOnlyList<DiskRun>> RunsAsync(CancellationToken stop) => Task.FromResult<IReadOnlyList<DiskRun>>([new DiskRun(0, content.Length, false)]);

    public Task FillAsync(string path, IProgress<double> progress, CancellationToken stop) => throw Refusal.Unsupported("it is read in pieces here.");

    public ValueTask DisposeAsync()
    {
        Interlocked.Increment(ref closings);
        return ValueTask.CompletedTask;
    }
}
