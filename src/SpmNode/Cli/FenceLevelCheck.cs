namespace OvirtSpm.SpmNode.Cli;

/// <summary>Checks every agent of one host's fence levels, because a further level is otherwise first used in a power failure.</summary>
/// <param name="runs">Finds out whether the host is running.</param>
sealed class FenceLevelCheck(string host, Func<Task<bool>> runs)
{
    readonly List<Finding> findings = [];

    public async Task<List<Finding>> RunAsync(FenceAgents agents)
    {
        foreach (var level in agents.LevelsOf(host))
        {
            foreach (var leftover in level.Leftovers)
            {
                var effect = leftover.HasOriginal ? "" : $". Until then, fence level {level.Number} is not used";
                findings.Add(Finding.Wrong("fencing", leftover.Advice + effect));
            }
            await CheckAsync(level);
        }
        return findings;
    }

    async Task CheckAsync(FenceLevel level)
    {
        Dictionary<string, FenceAgent> bySettings = [];
        List<FenceAgent> off = [];
        foreach (var agent in level.Agents)
        {
            try
            {
                var settings = agent.ReadSettings();
                if (!bySettings.TryAdd(settings, agent))
                {
                    findings.Add(Finding.Wrong("fencing", $"{agent.FilePath} has the same options as {bySettings[settings].FilePath}. "
                        + "Let each file name the outlet of another power supply, or remove one"));
                }
                else if (await IsOnAsync(agent))
                {
                    findings.Add(Finding.Fine("fencing", Report(level, agent, "on")));
                }
                else
                {
                    off.Add(agent);
                }
            }
            catch (Refusal failed)
            {
                findings.Add(Finding.Wrong("fencing", failed.Message));
            }
        }
        if (off is not [])
        {
            await JudgeOffAsync(level, off);
        }
    }

    async Task<bool> IsOnAsync(FenceAgent agent)
    {
        if (agent.IsUntrustedSbd())
        {
            findings.Add(Finding.Note("fencing", $"fence_sbd reports that '{host}' is off once a message is on its disk, even "
                + "if the host keeps running. Use a power agent. If no host ever runs guests without SBD, add the line "
                + $"'sbd=trusted' to {agent.FilePath}"));
        }
        await agent.RequirePowerAgentAsync();
        return await agent.IsOnAsync();
    }

    /// <summary>R39: a level that calls a running host off would release its disks without stopping it.</summary>
    async Task JudgeOffAsync(FenceLevel level, List<FenceAgent> off)
    {
        if (!await runs())
        {
            findings.AddRange(off.Select(agent => Finding.Fine("fencing", Report(level, agent, "off"))));
        }
        else if (off.Count == level.Agents.Count)
        {
            findings.Add(Finding.Wrong("fencing", $"fence level {level.Number} reports that '{host}' is off, but that host is running, so "
                + $"a fence would not stop it. Correct the machine or outlet in {string.Join(" and ", off.Select(one => one.FilePath))}"));
        }
        else
        {
            findings.AddRange(off.Select(agent => Finding.Note("fencing", $"{Report(level, agent, "off")}, but that host is running. "
                + $"Unless one of its power supplies is switched off, correct the outlet in {agent.FilePath}")));
        }
    }

    string Report(FenceLevel level, FenceAgent agent, string state) => agent.IsFurther
        ? $"the agent '{Path.GetFileName(agent.FilePath)}' of level {level.Number} reports that '{host}' is {state}"
        : $"the agent reports that '{host}' is {state}";
}
