namespace OvirtSpm.Walk.Hosts;

/// <summary>A host's fence agent. The script leaves each action in a file, and waits until this class has removed it.</summary>
static class PowerSwitch
{
    public static void Serve(Pool pool, Host host)
    {
        var agent = $"{host.Home}/agent";
        File.WriteAllText(agent, """
            #!/bin/sh
            action=$(sed -n 's/^action=//p')
            case $action in
                on | off) touch "$0.$action"; while [ -e "$0.$action" ]; do sleep 0.1; done ;;
                status) [ ! -e "$0.is-off" ] || exit 2 ;;
            esac
            """);
        Tool.Shell($"chmod 700 {agent}; umask 077; mkdir -p tmp/fence; echo agent={agent} >tmp/fence/{host}");
        for (var offSince = TimeSpan.Zero; ; Thread.Sleep(200))
        {
            if (File.Exists($"{agent}.off"))
            {
                Transcript.Add($"# {host} is fenced");
                Fault.Unless(pool.Clients.MayFence || pool.Resident?.MayFence(host) == true,
                    $"host {host} was fenced, although no command needed a disk (R38) and no marked guest was lost with it (H20)");
                File.WriteAllText($"{agent}.is-off", "");
                host.PowerOff();
                offSince = Transcript.Elapsed;
                File.Delete($"{agent}.off");
            }
            // R39: an SPM that dies between 'off' and 'on' leaves the machine to the operator.
            if (File.Exists($"{agent}.on") || IsOff(host) && Transcript.Elapsed - offSince > 15 * pool.IoTimeout)
            {
                File.Delete($"{agent}.is-off");
                host.PowerOn();
                File.Delete($"{agent}.on");
            }
        }
    }

    public static bool IsOff(Host host) => File.Exists($"{host.Home}/agent.is-off");
}
