namespace OvirtSpm.Tools.Bench;

/// <summary>Stock lvm2 confined to one loop device.</summary>
sealed class StockLvm : IDisposable
{
    readonly string device;

    StockLvm(string device) => this.device = device;

    public static async Task<StockLvm> AttachAsync(string file) => new((await RunAsync("losetup", ["--find", "--show", "--direct-io=on", file])).Trim());

    public Task ExtendAsync(string volume) => RunAsync("lvm",
    [
        "lvextend", "--driverloaded", "n", "--autobackup", "n", "-l", "+1", "--config",
        $$"""devices{use_devicesfile=0 hints="none" filter=["a|^{{device}}$|","r|.*|"]} backup{backup=0 archive=0} activation{udev_sync=0 udev_rules=0 monitoring=0}""",
        volume,
    ]);

    public void Dispose() => RunAsync("losetup", ["--detach", device]).GetAwaiter().GetResult();

    static async Task<string> RunAsync(string tool, string[] arguments)
    {
        var (code, output, complaint) = await ProcessRunner.Start([tool, .. arguments],
            _ => $"{tool} is not installed; the benchmark uses stock lvm2 for comparison. Install lvm2.").CaptureAsync();
        return code == 0 ? output
            : throw Refusal.Unavailable($"{tool} {arguments[0]} failed: {complaint.Trim()} (loop devices need root)");
    }
}
