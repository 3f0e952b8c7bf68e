namespace OvirtSpm.Tools.Demo;

/// <summary>Displays the demo's progress.</summary>
interface IDemoView
{
    /// <summary>Shows a one-line message.</summary>
    void Report(string what);

    /// <summary>Keeps displaying the board until <paramref name="run"/> completes.</summary>
    Task<T> ShowAsync<T>(DemoBoard board, Func<Task<T>> run);
}
