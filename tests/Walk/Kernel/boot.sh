#!/bin/bash
# boot.sh DIRECTORY COMMAND... : runs the command in User-Mode Linux, which SPM_UML names, and exits with its code.
# The directory gets the kernel's log, and the file 'disk' with the file system that the command sees in its place.
set -eu
directory=$1
shift
mkdir "$directory/logs"
touch "$directory/commands.log" "$directory/steps"
truncate -s 64G "$directory/disk"
mkfs.ext4 -q -m 0 -O ^has_journal -N 65536 -E nodiscard "$directory/disk"
gcc -O2 -Wall -Werror -shared -fPIC -o "$directory/own-maps.so" "${0%/*}/own-maps.c"
# System calls and page faults are expensive there, so .NET neither spins nor compiles twice, and it reuses a small heap.
export DOTNET_EnableWriteXorExecute=0 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0 DOTNET_TC_CallCounting=0 DOTNET_GCgen0size=400000
# With one CPU the thread pool would have one thread, and a lease renewal would wait behind any other work.
export DOTNET_ThreadPool_ForceMinWorkerThreads=10
{
    for name in PATH SPM_WALK_DIRECTORY "${!DOTNET_@}"; do
        printf 'export %s=%q\n' "$name" "${!name}"
    done
    printf 'cd %q\n' "$PWD"
    printf '%q ' "$@"
} >"$directory/command"

# The kernel's memory is a file in TMPDIR. It signals its whole process group when it ends.
TMPDIR=/dev/shm setsid --wait "$SPM_UML/usr/bin/linux.uml" mem=6G uml_dir="$directory" rootfstype=hostfs rootflags=/ ro \
    ubd0="$directory/disk" con=null con0=null,fd:1 con1=null,fd:3 init="${0%/*}/init.sh" tools="$SPM_UML" directory="$directory" \
    3> >(cat) </dev/null >"$directory/kernel.log" 2>&1 || true
if [[ ! -s $directory/exit-code ]]; then
    echo "FAULT: the kernel has stopped; $directory/kernel.log says why."
    exit 1
fi
exit "$(<"$directory/exit-code")"
