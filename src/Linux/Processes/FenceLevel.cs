namespace OvirtSpm.Linux.Processes;

/// <summary>R39: the agents that together cut a host's power, such as the outlets of its redundant power supplies.</summary>
/// <remarks>They run one after another, because a power distribution unit may accept only one login at a time.</remarks>
sealed record FenceLevel(int Number, IReadOnlyList<FenceAgent> Agents)
{
    /// <summary>The files that look like old copies. They are never run.</summary>
    public IReadOnlyList<FenceLeftover> Leftovers { get; init; } = [];

    /// <exception cref="Refusal">A file cannot be used, or may be missing. No agent is run.</exception>
    public void RequireUsable()
    {
        if (Leftovers.FirstOrDefault(leftover => !leftover.HasOriginal) is { } alone)
        {
            // R39: it may be the only file for a power supply.
            throw Refusal.Invalid($"{alone.Advice}. Until then, fence level {Number} is not used.");
        }
        foreach (var agent in Agents)
        {
            agent.RequireUsable();
        }
    }

    /// <exception cref="Refusal">An agent fences storage access instead of power, cannot be run, or may be missing.</exception>
    public async Task RequirePowerAgentsAsync()
    {
        RequireUsable();
        foreach (var agent in Agents)
        {
            await agent.RequirePowerAgentAsync();
        }
    }

    /// <summary>The agents that report "on". Each is asked, because the level is useless unless all of them answer.</summary>
    /// <exception cref="Refusal">An agent failed.</exception>
    public async Task<List<FenceAgent>> FindPoweredAsync()
    {
        List<FenceAgent> powered = [];
        foreach (var agent in Agents)
        {
            if (await agent.IsOnAsync())
            {
                powered.Add(agent);
            }
        }
        return powered;
    }

    /// <exception cref="Refusal">An agent failed. The later ones were not run.</exception>
    public async Task SwitchOffAsync()
    {
        foreach (var agent in Agents)
        {
            await agent.SwitchAsync(on: false);
        }
    }

    /// <exception cref="Refusal">An agent failed. All others were run.</exception>
    public static async Task SwitchOnAsync(IEnumerable<FenceAgent> agents)
    {
        List<string> failures = [];
        foreach (var agent in agents)
        {
            try
            {
                await agent.SwitchAsync(on: true);
            }
            catch (Refusal failed)
            {
                failures.Add(failed.Message);
            }
        }
        if (failures is not [])
        {
            throw Refusal.Unavailable(string.Join("; ", failures));
        }
    }
}
