namespace OvirtSpm.Linux.Processes;

/// <summary>R39: the agents that together cut a host's power, such as the outlets of its redundant power supplies.</summary>
/// <remarks>They run one after another, because a power distribution unit may accept only one login at a time.</remarks>
sealed record FenceLevel(int Number, IReadOnlyList<FenceAgent> Agents)
{
    /// <exception cref="Refusal">An agent fences storage access instead of power, or cannot be run.</exception>
    public async Task RequirePowerAgentsAsync()
    {
        foreach (var agent in Agents)
        {
            await agent.RequirePowerAgentAsync();
        }
    }

    /// <summary>Whether all agents report "off". Each is asked, because the level is useless unless all of them answer.</summary>
    /// <exception cref="Refusal">An agent failed.</exception>
    public async Task<bool> IsOffAsync()
    {
        var isOff = true;
        foreach (var agent in Agents)
        {
            isOff &= !await agent.IsOnAsync();
        }
        return isOff;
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
    public async Task SwitchOnAsync()
    {
        List<string> failures = [];
        foreach (var agent in Agents)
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
