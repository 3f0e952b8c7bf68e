using System.Diagnostics;

namespace OvirtSpm.Tests.Shared;

/// <summary>OpenIPMI's simulated management controller, whose power switch kills a simulated or virtual machine.</summary>
sealed class SimulatedBmc : IDisposable
{
    public const string Password = "b0rrowed-time";

    const int Port = 9623;

    readonly Process simulator;
    readonly string switched;

    /// <param name="controlled">The id of the process with which the machine dies.</param>
    /// <param name="network">The controller listens on the loopback interface of the process with this id.</param>
    public SimulatedBmc(string controlled, string network, string folder)
    {
        Assert.SkipUnless(File.Exists("/usr/bin/ipmi_sim") && File.Exists("/usr/bin/ipmitool") && File.Exists("/usr/sbin/fence_ipmilan"),
            "ipmi_sim, ipmitool, fence_ipmilan: to fence a machine (Debian: openipmi, ipmitool, fence-agents)");
        switched = Path.Combine(folder, "switched");
        var (chassis, lan, commands) = (Path.Combine(folder, "chassis"), Path.Combine(folder, "lan.conf"), Path.Combine(folder, "bmc.emu"));
        File.WriteAllText(chassis, $"""
            #!/bin/sh
            case "$*" in
                'get power') [ -e /proc/{controlled}/ns/net ] || grep -qs on {switched} && echo power:1 || echo power:0 ;;
                'set power 0') echo off >>{switched}; kill -9 {controlled} ;;
                'set power 1') echo on >>{switched} ;;
            esac

            """);
        File.SetUnixFileMode(chassis, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        File.WriteAllText(lan, $"""
            name "bmc"
            set_working_mc 0x20
            startlan 1
              addr 127.0.0.1 {Port}
              priv_limit admin
              allowed_auths_admin md5
              guid a123456789abcdefa123456789abcdef
            endlan
            chassis_control "{chassis}"
            user 2 true "admin" "{Password}" admin 10 md5

            """);
        File.WriteAllText(commands, "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n");
        simulator = Process.Start(new ProcessStartInfo(
            "nsenter", ["-t", network, "-n", "ipmi_sim", "-n", "-c", lan, "-f", commands, "-s", folder])
        {
            RedirectStandardOutput = true,
        })!;
    }

    /// <summary>The file that the node needs for this controller.</summary>
    public static string Options => $"agent=fence_ipmilan\nip=127.0.0.1\nipport={Port}\nusername=admin\npassword={Password}\npower_wait=0";

    /// <summary>Each use of the power switch: <c>off</c> or <c>on</c>.</summary>
    public string[] Switched => File.Exists(switched) ? File.ReadAllLines(switched) : [];

    public void Dispose()
    {
        simulator.Kill();
        simulator.Dispose();
    }
}
