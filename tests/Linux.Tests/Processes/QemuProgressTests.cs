using OvirtSpm.Qemu;

namespace OvirtSpm.Linux.Tests.Processes;

public sealed class QemuProgressTests
{
    [Fact]
    public async Task An_update_that_ends_with_a_carriage_return_is_reported()
    {
        using var output = new StreamReader(new MemoryStream([.. "    (0.00/100%)\r    (25.00/100%)\r"u8]));
        var reported = new Reports();
        await QemuCommand.ReadAsync(output, reported);
        Assert.Equal(0.25, Assert.Single(reported));
    }

    sealed class Reports : List<double>, IProgress<double>
    {
        public void Report(double value) => Add(value);
    }
}
