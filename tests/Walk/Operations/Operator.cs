namespace OvirtSpm.Walk.Operations;

/// <summary>Runs the commands of one operation, and repeats those that fail.</summary>
sealed class Operator(Pool pool, int seed)
{
    /// <summary>Separate, so that the number of attempts does not change an operation's other choices.</summary>
    readonly Random hosts = new(seed / 3);

    public Pool Pool => pool;

    public int Seed => seed;

    public Random Random { get; } = new(seed);

    public Host AnyHost => hosts.Pick(pool.Healthy);

    public string AnyDomain => Random.OneIn(4) ? Pool.Spare : Pool.Main;

    public string Maybe(string option) => Random.OneIn(3) ? option : "";

    /// <summary>One attempt.</summary>
    public string Spm(string line, Host? host = null) => pool.Clients.Run(host ?? AnyHost, line);

    /// <summary>Repeats a command until it succeeds.</summary>
    /// <param name="isDone">For a command that is not idempotent: whether a failed attempt has taken effect.</param>
    public void Finish(string line, Func<bool>? isDone = null) => Finish(() => line, isDone);

    /// <inheritdoc cref="Finish(string, Func{bool})"/>
    public void Finish(Func<string> line, Func<bool>? isDone = null)
    {
        var attempts = 0;
        Retry.Run($"the command of operation {seed} finishes", () =>
        {
            if (attempts++ == 0 || isDone?.Invoke() != true)
            {
                Spm(line());
            }
        });
    }

    public List<Volume> Volumes(string domain)
    {
        List<Volume> volumes = [];
        Retry.Run("list the volumes", () => volumes = pool.Volumes(domain));
        return volumes;
    }

    public Volume? Find(string domain, string alias) => Volumes(domain).Find(volume => volume.Alias == alias && !volume.IsArriving);

    public bool IsReady(string domain, string alias) => Find(domain, alias)?.State == "ready";

    /// <summary>Deletes volumes, children first.</summary>
    public void Delete(string domain, Predicate<Volume> which, string options = "") => Retry.Run("delete volumes", () =>
    {
        while (pool.Volumes(domain).FindAll(which) is [_, ..] left)
        {
            Spm($"volume delete {left.First(volume => left.All(child => child.Parent != volume.Uuid)).Uuid} --domain {domain} {options}");
        }
    });

    public void AwaitEndOfFailure() => Retry.Until("the failure ends", () => !pool.IsFailing);
}
