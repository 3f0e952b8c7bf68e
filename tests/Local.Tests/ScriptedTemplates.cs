using OvirtSpm.Contracts;
using OvirtSpm.Storage.Local;
using OvirtSpm.Storage.Local.Templates;

namespace OvirtSpm.Local.Tests;

/// <summary>Templates whose addresses are what they hold: <c>test:LETTER</c> is a disk of 16 MiB full of it. The test says when one is there.</summary>
sealed class ScriptedTemplates : ITemplateSources
{
    public const int DiskBytes = 16 << 20;

    /// <summary>Opened so often.</summary>
    public int Opened;

    /// <summary>Completes when a copy may go on.</summary>
    public Task Gate { get; set; } = Task.CompletedTask;

    /// <summary>Completes when the first one is being copied.</summary>
    public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Refusal? Fails { get; set; }

    public TemplateOrigin Check(TemplateOrigin given) => given.Uri.StartsWith("test:", StringComparison.Ordinal) ? given : throw Refusal.Invalid($"'{given.Uri}' is no address of a template.");

    public string Shown(string uri) => uri;

    public Task<ITemplateSource> OpenAsync(TemplateOrigin origin, CancellationToken stop)
    {
        Interlocked.Increment(ref Opened);
        return Task.FromResult<ITemplateSource>(new Source(this, origin));
    }

    sealed class Source(ScriptedTemplates all, TemplateOrigin origin) : ITemplateSource
    {
        public long SizeBytes => origin.Format == "tree" ? 0 : DiskBytes;

        public async Task FillAsync(string path, IProgress<double> progress, CancellationToken stop)
        {
            progress.Report(0.5);
            all.Begun.TrySetResult();
            await all.Gate.WaitAsync(stop);
            if (all.Fails is { } failure)
            {
                throw failure;
            }
            if (origin.Format == "tree")
            {
                Directory.CreateDirectory($"{path}/bin");
                await File.WriteAllTextAsync($"{path}/bin/sh", origin.Uri, stop);
                return;
            }
            using var disk = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
            var bytes = new byte[DiskBytes];
            bytes.AsSpan().Fill((byte)origin.Uri[^1]);
            await RandomAccess.WriteAsync(disk, bytes, 0, stop);
            RandomAccess.FlushToDisk(disk);
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
