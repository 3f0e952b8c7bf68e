using OvirtSpm.Lab.Hosts;

namespace OvirtSpm.Lab;

/// <summary>The agent takes the node's place in <c>spm-node.service</c>, and so has the sandbox that it would inherit.</summary>
[Trait("suite", "lab-block")]
public sealed class FenceAgentUnitTests
{
    [Fact(Explicit = true)]
    public async Task The_agent_fences_through_Pacemaker_from_the_sandbox_of_the_node()
    {
        Assert.SkipUnless(File.Exists("/lib/systemd/systemd") && File.Exists("/usr/sbin/pacemakerd"),
            "the virtual host needs the Debian packages systemd and pacemaker");
        await using var run = LabRun.Create();
        var host = await LabSystemd.BootAsync(await run.BootAsync(1, run.CreateLun("lun", 1L << 30)));
        File.Copy(Clone.At("packaging/fence_pacemaker"), $"{host.Share}/fence_pacemaker");
        File.Copy(Clone.At("packaging/spm-node.service"), $"{host.Share}/spm-node.service");
        var switched = await host.DoAsync($$"""
            exec 3>&1 >&2
            install {{host.Share}}/fence_pacemaker /usr/sbin
            cp {{host.Share}}/spm-node.service /etc/systemd/system
            install /dev/stdin /usr/sbin/fence_record <<'END'
            #!/bin/sh
            case $(sed -n s/^action=//p) in
                off) echo off >>/run/switched ;;
                on) echo on >>/run/switched ;;
                metadata | '') echo '<resource-agent name="fence_record"><actions><action name="on"/><action name="off"/></actions>'
                    echo '</resource-agent>' ;;
            esac
            END
            tr ';' '\n' >/etc/corosync/corosync.conf <<END
            totem {;version: 2;cluster_name: lab;transport: udpu;token: 30000;consensus: 3000;}
            system {;sched_rr: no;move_to_root_cgroup: no;}
            resources {;watchdog_device: off;}
            quorum {;provider: corosync_votequorum;two_node: 1;wait_for_all: 0;}
            nodelist {;node {;name: hosta;nodeid: 1;ring0_addr: {{LabHost.AddressOf(1)}};}
            node {;name: hostb;nodeid: 2;ring0_addr: {{LabHost.AddressOf(2)}};};}
            END
            for place in /var/lib/pacemaker /var/log/pacemaker; do mount -t tmpfs none $place; done
            install -d -o hacluster -g haclient /var/lib/pacemaker/cib /var/lib/pacemaker/pengine /var/lib/pacemaker/cores
            corosync 3>&- >/dev/null 2>&1
            setsid pacemakerd 3>&- >/dev/null 2>&1 </dev/null &
            until crm_mon -1 | grep 'Online:.*hosta'; do sleep 10; done
            crm_attribute -n startup-fencing -v false
            cibadmin --create --scope resources --xml-text "<primitive id='power' class='stonith' type='fence_record'>
                <instance_attributes id='i'><nvpair id='h' name='pcmk_host_list' value='hostb'/></instance_attributes></primitive>"
            until crm_mon -1 | grep 'power.*Started'; do sleep 5; done

            mkdir -p /etc/spm /etc/systemd/system/spm-node.service.d
            touch /etc/spm/node.json
            cat >/run/fence <<'END'
            call() { printf 'port=hostb\naction=%s\n' $1 | /usr/sbin/fence_pacemaker; }
            grep -q 'Seccomp:.2' /proc/self/status && [ ! -w /usr ] && call off && { call status; [ $? = 2 ]; } && call on
            END
            printf '%s\n' '[Service]' Type=oneshot Restart=no ExecStart= 'ExecStart=/bin/sh /run/fence' \
                >/etc/systemd/system/spm-node.service.d/agent.conf
            : >/run/switched
            systemctl start spm-node
            xargs </run/switched >&3
            """, 3 * LabWait.Patience);
        Assert.Equal("off on", switched.Trim());
    }
}
