using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.Interop.Web;

/// <summary>Operates the web UI.</summary>
sealed class PageUser(IPage page)
{
    public IPage Page => page;

    public Task ClickAsync(string button) => page.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    /// <summary>Opens an operation's dialog from the menu of a disk or snapshot.</summary>
    public async Task ChooseAsync(string row, string operation)
    {
        await ClickAsync($"More {row}");
        await page.Locator("#menu").GetByRole(AriaRole.Button, new() { Name = operation, Exact = true }).ClickAsync();
    }

    /// <summary>Confirms the open dialog.</summary>
    /// <param name="outcome">Part of the message that reports the success or the refusal.</param>
    /// <param name="typed">Replaces the content of the first field.</param>
    public async Task ConfirmAsync(string outcome, string? typed = null)
    {
        if (typed is not null)
        {
            await page.Locator("#ask[open] input:enabled").First.FillAsync(typed);
        }
        var shown = await SubmitAsync();
        Assert.True(shown.Contains(outcome, StringComparison.Ordinal), shown);
    }

    /// <returns>The message that reports the success or the refusal.</returns>
    public async Task<string> SubmitAsync()
    {
        await page.Locator("#ask-yes").ClickAsync();
        await Expect(page.Locator("#ask-yes")).ToBeEnabledAsync();
        var isRefused = await page.Locator("#ask").IsVisibleAsync();
        var shown = await page.Locator(isRefused ? "#ask-refused" : "#done").TextContentAsync();
        await page.Keyboard.PressAsync("Escape");
        return shown!;
    }
}
