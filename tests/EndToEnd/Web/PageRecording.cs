using System.Text.Json;
using Microsoft.Playwright;

namespace OvirtSpm.EndToEnd.Web;

/// <summary>Everything that a page of the web UI shows at one moment about the pool's health, its guests and its hosts.</summary>
/// <param name="IsGreyed">Its rows are marked as old.</param>
/// <param name="Level">The colour of the headline.</param>
/// <param name="Rows">By each guest's and host's name: its state, and then a guest's host, or <c>SPM</c>.</param>
/// <param name="Buttons">The names of the enabled buttons.</param>
sealed record PageView(
    DateTimeOffset Time, string Link, bool IsGreyed, string Level, string Headline, string Summary, string[] Problems,
    Dictionary<string, string> Rows, string[] Buttons)
{
    public bool IsLive => Link == "live";

    public string Row(string name) => Rows.GetValueOrDefault(name, "");

    public override string ToString() =>
        $"{Time:HH:mm:ss.f} [{Link}] {Level}: {Headline} | {Summary} | {string.Join(", ", Rows)} | {string.Join(" / ", Problems)}";
}

/// <summary>Records each change of a page in the browser itself, so that no short state is missed.</summary>
static class PageRecording
{
    public static Task StartAsync(IPage page) => page.EvaluateAsync("""
        () => {
          const all = (selector) => [...document.querySelectorAll(selector)].filter((node) => !node.closest('[hidden]'));
          const text = (selector) => all(selector)[0]?.textContent ?? '';
          let last;
          window.views = [];
          const record = () => {
            const guests = all('#guests tr.depth0').map(({ cells: [name, state, host] }) =>
              [name.firstChild.textContent, `${state.firstChild.textContent} ${host.textContent}`]);
            const hosts = all('#hosts tbody tr').map(({ cells: [name, state] }) =>
              [name.firstChild.textContent, state.firstChild.textContent + (name.lastChild.hidden ? '' : ' SPM')]);
            const view = {
              link: text('#link'), isGreyed: getComputedStyle(document.querySelector('#guests-part')).opacity < 1,
              level: all('.verdict')[0]?.dataset.level ?? '', headline: text('#view h1'), summary: text('#summary'),
              problems: all('#warnings li > span').map((problem) => problem.textContent), rows: Object.fromEntries([...guests, ...hosts]),
              buttons: all('#guests tr.depth0 .acts [aria-disabled=false]').map((button) => button.ariaLabel),
            };
            if (last !== (last = JSON.stringify(view))) views.push({ time: new Date(), ...view });
          };
          new MutationObserver(record).observe(document.body, { subtree: true, childList: true, attributes: true });
          record();
        }
        """);

    public static async Task<List<PageView>> ReadAsync(IPage page) =>
        JsonSerializer.Deserialize<List<PageView>>(await page.EvaluateAsync<string>("JSON.stringify(views)"), JsonSerializerOptions.Web)!;
}
