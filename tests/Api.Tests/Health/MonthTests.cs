using OvirtSpm.Contracts;

namespace OvirtSpm.Api.Tests.Health;

/// <summary>The mails of a month with nightly backups, migrations, reboots, an upgrade, changing guests and bursts of writes.</summary>
public sealed class MonthTests : IDisposable
{
    const string AbsentHost = "a host does not return", KilledBackup = "a backup is killed", DeadTimer = "a timer stops",
        OldExclusion = "a timer stops after an old exclusion", DeadSpm = "the SPM dies", FailedPath = "a path fails during reboots",
        Overcommit = "a burst meets an overcommitted pool";

    readonly Month month = new();

    TestPool Pool => month.Pool;

    public void Dispose() => month.Dispose();

    [Fact]
    public async Task An_ordinary_month_sends_no_mail()
    {
        await PlayAsync(mishap: null);
        Assert.Empty(month.Mails);
    }

    [Theory]
    [InlineData(AbsentHost, ProblemCode.NodeStopped, Severity.Warning)]
    [InlineData(KilledBackup, ProblemCode.BackupFailed, Severity.Warning)]
    [InlineData(DeadTimer, ProblemCode.BackupOverdue, Severity.Warning)]
    [InlineData(OldExclusion, ProblemCode.BackupOverdue, Severity.Warning)]
    [InlineData(DeadSpm, ProblemCode.HostLostWithDisks, Severity.Critical)]
    [InlineData(FailedPath, ProblemCode.PathFailed, Severity.Warning)]
    [InlineData(Overcommit, ProblemCode.Space, Severity.Warning)]
    public async Task A_mishap_is_announced_once_and_ends_once(string mishap, string code, string severity)
    {
        await PlayAsync(mishap);
        Assert.Equal([$"{code} {severity}", $"{code} ok"], month.Mails);
    }

    async Task PlayAsync(string? mishap)
    {
        for (var day = 1; day <= 30; day++)
        {
            await month.PassUntilAsync(2);
            await BackUpAsync(mishap, day);
            await month.PassUntilAsync(10);
            await WorkAsync(day);
            await StrikeAsync(mishap, day);
            if (day % 3 == 0)
            {
                await month.BurstAsync(provisionedPercent: mishap == Overcommit && day == 18 ? 300 : 75);
            }
        }
    }

    async Task BackUpAsync(string? mishap, int day)
    {
        foreach (var host in Pool.Hosts.Where(host => host.Answers))
        {
            switch (mishap, day, host.Id)
            {
                case (KilledBackup, 18, 2):
                    await month.KillBackupAsync(host.Id);
                    break;
                case (DeadTimer or OldExclusion, 18 or 19, 2):
                    break;
                default:
                    month.BackUp(host.Id);
                    break;
            }
            await month.PassAsync(TimeSpan.FromMinutes(1));
        }
    }

    async Task WorkAsync(int day)
    {
        if (day % 4 == 0)
        {
            var guest = Pool.Guests[day % Pool.Guests.Count];
            guest.HostId = (guest.HostId % 3) + 1;
        }
        if (day % 5 == 1)
        {
            month.AddGuest($"new{day}", (day % 3) + 1);
        }
        if (day % 10 == 5)
        {
            Pool.Guests.RemoveAt(Pool.Guests.Count - 1);
        }
        foreach (var host in day % 7 == 2 ? Pool.Hosts : [])
        {
            await RebootAsync(host, inMaintenance: day != 9);
        }
        foreach (var host in day == 12 ? Pool.Hosts : [])
        {
            await month.StopAsync(host);
            host.Build = "1.5.1";
            await month.StartAsync(host);
        }
    }

    async Task RebootAsync(TestHost host, bool inMaintenance)
    {
        var guests = Pool.Guests.FindAll(guest => guest.HostId == host.Id);
        host.Maintenance = inMaintenance;
        month.Evacuate(host);
        await month.StopAsync(host);
        await month.PassAsync(TimeSpan.FromMinutes(inMaintenance ? 40 : 10));
        await month.StartAsync(host);
        host.Maintenance = false;
        guests.ForEach(guest => guest.HostId = host.Id);
    }

    async Task StrikeAsync(string? mishap, int day)
    {
        switch (mishap, day)
        {
            case (OldExclusion, 3):
                month.BackUp(2, "/usb", excluded: [.. Pool.Guests.Select(guest => guest.Name), "*"]);
                break;
            case (AbsentHost, 17):
                month.Evacuate(Pool[3]);
                await month.StopAsync(Pool[3]);
                break;
            case (AbsentHost, 18):
                // A restarted node sees the absent host as just stopped.
                foreach (var host in Pool.Hosts[..2])
                {
                    await month.StopAsync(host);
                    await month.StartAsync(host);
                }
                break;
            case (DeadSpm, 17):
                await month.KillSpmAsync();
                break;
            case (AbsentHost or DeadSpm, 19):
                Assert.Single(month.Mails);
                await month.StartAsync(Pool.Hosts.Single(host => !host.Answers));
                break;
            case (FailedPath, 15):
                Pool[2].Warnings.Add(new(WarningReply.Care, "1 of 2 paths failed") { Code = ProblemCode.PathFailed });
                break;
            case (FailedPath, 19):
                Pool[2].Warnings.Clear();
                break;
        }
    }
}
