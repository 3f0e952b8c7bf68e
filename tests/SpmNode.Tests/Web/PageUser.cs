using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace OvirtSpm.SpmNode.Tests.Web;

/// <summary>Operates the web UI. It types key by key, because a browser may drop keys that it would accept as a pasted text.</summary>
sealed class PageUser(IPage page)
{
    public IPage Page => page;

    public ILocator Button(string name) => page.GetByRole(AriaRole.Button, new() { Name = name, Exact = true });

    /// <summary>The first row that has this name in a table.</summary>
    public ILocator Row(string name, string table = "guests") =>
        page.Locator($"#{table} tbody tr").Filter(new() { Has = page.Locator("th").GetByText(name, new() { Exact = true }) }).First;

    /// <summary>Waits until the button is enabled.</summary>
    public Task ClickAsync(string button) => Button(button).ClickAsync();

    /// <summary>Replaces the content of a field.</summary>
    public async Task TypeAsync(string field, string text)
    {
        // A key press does not wait until its field is shown.
        await Expect(page.Locator(field).First).ToBeVisibleAsync();
        await page.Locator(field).First.PressAsync("Control+a");
        await page.Keyboard.PressAsync("Backspace");
        await page.Keyboard.TypeAsync(text);
    }

    public async Task LogInAsync(string token)
    {
        await TypeAsync("#token", token);
        await page.Keyboard.PressAsync("Enter");
    }

    /// <summary>Opens an operation's dialog from the menu of a row, as soon as it is offered there.</summary>
    public async Task ChooseAsync(string row, string operation)
    {
        await ClickAsync($"More {row}");
        await page.Locator("#menu").GetByRole(AriaRole.Button, new() { Name = operation, Exact = true }).ClickAsync();
        await Expect(page.Locator("#ask")).ToBeVisibleAsync();
    }

    /// <summary>Asserts that the menu of a row has an operation disabled, and shows the reason.</summary>
    public async Task IsDisabledAsync(string row, string operation, string reason)
    {
        await ClickAsync($"More {row}");
        var item = page.Locator("#menu").GetByRole(AriaRole.Button, new() { Name = operation, Exact = true });
        await Expect(item).ToHaveTextAsync(operation + reason);
        await Expect(item).ToBeDisabledAsync();
        await page.Keyboard.PressAsync("Escape");
    }

    /// <summary>Confirms the open dialog.</summary>
    /// <param name="outcome">Part of the message that reports the success or the refusal.</param>
    /// <param name="typed">Replaces the content of the first field.</param>
    public async Task ConfirmAsync(string outcome, string? typed = null)
    {
        if (typed is not null)
        {
            await TypeAsync("#ask[open] input:enabled", typed);
        }
        var shown = await SubmitAsync();
        Assert.True(shown.Contains(outcome, StringComparison.Ordinal), shown);
    }

    /// <summary>Types a size, waits until the dialog shows how it is understood, and confirms.</summary>
    public async Task ConfirmSizeAsync(string outcome, string typed, string understood)
    {
        await TypeAsync("#ask-size", typed);
        await Expect(page.Locator("#ask-read")).ToContainTextAsync(understood);
        await ConfirmAsync(outcome);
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
