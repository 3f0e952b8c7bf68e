namespace OvirtSpm.Walk.Hosts;

/// <summary>A host's libvirtd, whose QEMU runs as an unprivileged user.</summary>
sealed class Libvirt(Host host)
{
    public Service Daemon { get; } = new(host, "libvirtd", ["libvirtd", "--listen"]);

    public string Uri => $"qemu+tcp://{host.Address}/system";

    /// <summary>Creates the files that survive a reboot.</summary>
    public void Install(string program)
    {
        Tool.Shell($"""
            chmod 755 .
            mkdir -p tmp/capabilities logs/{host}-libvirt
            cd {host.Home}
            mkdir -p lib/spm bin libvirt
            printf '%s\n' 'cgroup_controllers = [ ]' 'stdio_handler = "file"' 'security_driver = "none"' >libvirt/qemu.conf
            printf '%s\n' 'auth_unix_rw = "none"' 'auth_tcp = "none"' 'listen_tls = 0' 'listen_tcp = 1' \
                'host_uuid = "{Guid.NewGuid()}"' >libvirt/libvirtd.conf
            # libvirt clears the environment of its hooks.
            (echo '#!/bin/sh'; export -p | grep -E '^export (DOTNET|SSL)_'; echo 'exec {program} "$@"') >bin/spm
            chmod 755 bin/spm
            """);
    }

    /// <summary>The commands that give a new mount namespace the package's paths, which the hook relies on.</summary>
    public string Mounts => $"""
        mkdir -p {host.Home}/settings {host.Home}/settings.work
        mount -t overlay -o lowerdir=/etc,upperdir={host.Home}/settings,workdir={host.Home}/settings.work,index=off etc /etc
        mkdir -p /etc/spm /etc/libvirt /var/log/libvirt /var/cache/libvirt
        mount --bind {host.Home}/etc /etc/spm
        mount --bind {host.Home}/libvirt /etc/libvirt
        mount --bind {host.Home}/lib /var/lib
        mount --bind {host.Home}/bin /usr/local/bin
        mount --bind logs/{host}-libvirt /var/log/libvirt
        # The hosts share what libvirt has found out about QEMU, because that is most of its start.
        mount --bind tmp/capabilities /var/cache/libvirt
        mount -t tmpfs cgroups /sys/fs/cgroup
        getent passwd libvirt-qemu >/dev/null || useradd --system --user-group libvirt-qemu
        printf '192.0.2.%s\n' '1 a' '2 b' '3 c' >>/etc/hosts
        """;

    /// <returns>The standard output.</returns>
    public string Virsh(string line)
    {
        Transcript.Add($"{host}$ virsh {line}");
        var (exitCode, output, errors) = Ask(line);
        if (exitCode != 0)
        {
            var message = $"'virsh {line}' on {host} exited with {exitCode}: {errors}".ReplaceLineEndings(" ");
            Transcript.Add($"# {message}");
            Fault.Unless(!LogCheck.Defect().IsMatch(errors), message);
            throw new Retry(message);
        }
        return output;
    }

    /// <returns>For example <c>running (migrated)</c> or <c>paused (I/O error)</c>.</returns>
    public string StateOf(string guest)
    {
        var (exitCode, output, errors) = Ask($"domstate --reason {guest}");
        return exitCode == 0 ? output : throw new Retry($"the state of {guest} on {host} is unknown: {errors}");
    }

    public bool HasJob(string guest) => !Ask($"domjobinfo {guest}").Output.Contains("None", StringComparison.Ordinal);

    public void Undefine(string guest)
    {
        if (File.Exists($"{host.Home}/libvirt/qemu/{guest}.xml"))
        {
            Virsh($"undefine {guest}");
        }
    }

    (int ExitCode, string Output, string Errors) Ask(string line) =>
        host.Start(["virsh", "--connect=qemu:///system", .. line.Split(' ')]).Finish();
}
