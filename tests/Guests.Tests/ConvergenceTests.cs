using OvirtSpm.Guests.Migrations;

namespace OvirtSpm.Guests.Tests;

public sealed class ConvergenceTests
{
    const long Total = 1L << 40;

    [Fact]
    public void A_large_guest_may_take_hours_for_its_first_pass()
    {
        var convergence = new Convergence(limit: null);

        for (var minute = 0; minute < 300; minute++)
        {
            convergence.Take(new(Total, Total - minute * (1L << 30), Pass: 1, IsPaused: false), TimeSpan.FromMinutes(minute));
            Assert.Equal((false, null), (convergence.IsSlow, convergence.Verdict));
        }
    }

    [Fact]
    public void Passes_that_get_shorter_are_progress()
    {
        var convergence = new Convergence(limit: null);

        for (var pass = 1; pass < 30; pass++)
        {
            convergence.Take(new(Total, Total / pass, pass, IsPaused: false), TimeSpan.FromMinutes(pass));
            Assert.Equal((false, null), (convergence.IsSlow, convergence.Verdict));
        }
    }

    [Fact]
    public void A_guest_whose_passes_stay_as_long_is_reported_and_then_given_up()
    {
        var convergence = new Convergence(limit: null);
        void Run(int from, int to)
        {
            for (var second = from; second < to; second++)
            {
                convergence.Take(new(Total, Total / (1 + second % 4), Pass: 1 + second / 4, IsPaused: false), TimeSpan.FromSeconds(second));
            }
        }

        Run(0, 30);
        Assert.Equal((true, null), (convergence.IsSlow, convergence.Verdict));
        Run(30, 310);
        Assert.Contains("changes its memory faster", convergence.Verdict);
    }

    [Fact]
    public void A_timeout_ends_a_migration_even_if_libvirt_does_not_answer()
    {
        var convergence = new Convergence(TimeSpan.FromSeconds(20));

        convergence.Take(now: null, TimeSpan.FromSeconds(19));
        Assert.Null(convergence.Verdict);
        convergence.Take(now: null, TimeSpan.FromSeconds(20));
        Assert.StartsWith("after 20 s", convergence.Verdict);
    }
}
