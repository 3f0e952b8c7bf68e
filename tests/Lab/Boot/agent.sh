# Runs what the test asks for: a line with a number comes through the port, NUMBER.sh lies in the share; its output and exit
# code go there, then the number goes back. Everything runs at once. As the first process it must never end.
share=$1
export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin
# QEMU translates all code that .NET compiles, and flushes its caches whenever that code is mapped a second time for writing.
export DOTNET_EnableWriteXorExecute=0 DOTNET_TC_CallCounting=0 DOTNET_EnableDiagnostics=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
# With one CPU the thread pool has one thread. Under emulation it compiles for longer than a lease lasts, with the renewal behind it.
export DOTNET_ThreadPool_ForceMinWorkerThreads=10
# A pool has its own CA, but OpenSSL would parse all of the system's at each start of a node.
export SSL_CERT_FILE=/dev/null SSL_CERT_DIR=/nonexistent
[ -d /run/lab/dotnet ] && export DOTNET_ROOT=/run/lab/dotnet
for port in /sys/class/virtio-ports/vport*; do
    [ "$(cat "$port/name")" = lab ] && exec 3<>"/dev/${port##*/}"
done
echo ready >&3
while :; do
    if read -r number <&3; then
        (
            sh "$share/$number.sh" >"$share/$number.out" 2>"$share/$number.err" </dev/null 3>&-
            echo $? >"$share/$number.rc"
            echo "$number" >&3
        ) &
    else
        sleep 0.1 # nobody is connected
    fi
done
