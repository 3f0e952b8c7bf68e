using System.Collections.Concurrent;
using Microsoft.Playwright;

namespace OvirtSpm.SpmNode.Tests.Web;

/// <summary>The machine's own browser, started once for all tests of the page.</summary>
public sealed class Chromium : IAsyncLifetime
{
    /// <summary>To the browser this is another machine; it leads here.</summary>
    public const string OtherMachine = "host1.example";

    /// <summary>Ends a test that hangs, and measures nothing: beside other tests a browser has needed more than ten seconds for a page.</summary>
    const float PatienceMilliseconds = 120_000;

    static readonly string[] names = ["chromium", "chromium-browser", "google-chrome"];

    readonly ConcurrentQueue<string> errors = [];
    IPlaywright? playwright;
    IBrowser? browser;

    public async ValueTask InitializeAsync()
    {
        var path = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':').SelectMany(folder => names.Select(name => Path.Combine(folder, name))).FirstOrDefault(File.Exists);
        if (path is not null)
        {
            Assertions.SetDefaultExpectTimeout(PatienceMilliseconds);
            playwright = await Playwright.CreateAsync();
            browser = await playwright.Chromium.LaunchAsync(new() { ExecutablePath = path, Args = ["--disable-gpu", "--disable-quic", $"--host-resolver-rules=MAP {OtherMachine} 127.0.0.1"] });
        }
    }

    /// <summary>A page of somebody who was not here before. What its scripts do wrong fails the class at its end.</summary>
    public async Task<IPage> OpenAsync(string url, ViewportSize? size = null)
    {
        Assert.SkipWhen(browser is null, "chromium: the page is tested as people see it. Debian has it in the package chromium.");
        var context = await browser.NewContextAsync(new() { IgnoreHTTPSErrors = true, ViewportSize = size ?? new() { Width = 1240, Height = 900 } });
        context.SetDefaultTimeout(PatienceMilliseconds);
        var page = await context.NewPageAsync();
        page.PageError += (_, error) => errors.Enqueue(error);
        await page.GotoAsync(url);
        return page;
    }

    public async ValueTask DisposeAsync()
    {
        if (browser is not null)
        {
            await browser.DisposeAsync();
        }
        playwright?.Dispose();
        Assert.Empty(errors);
    }
}
