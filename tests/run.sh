# shellcheck shell=bash
# Runs the test projects as programs, reports each and counts. Sourced by ./spm for `./spm test`, which defines what this file expects:
#   root, state, program    the clone, the folder for what ./spm keeps, the built program
#   say, die, build         build as in ./spm
#   prepare_tools           of tests/tools.sh
# It gives:
#   run_tests ARGUMENT...   what `./spm test` does; succeeds if tests ran and none failed. The last line is `N passed, N failed`,
#                           with `, N skipped` if any were. The whole output of each project stays in $state/tests.
: "${program:?is set by ./spm, which sources this file}" "${root:?}" "${state:?}"

# shellcheck source=tests/precompile.sh
source "$root/tests/precompile.sh"

test_usage='./spm test [--full] [--lab core|full] [PROJECT|TEST...]'

# What was asked for: projects (none: all), options for xunit, and the seconds that each project has.
only=() filters=() limit=3600
passed=0 failed=0 skipped=0

# ── the report ──────────────────────────────────────────────────────────────────────────────────────────────────────

seconds() { local t=${EPOCHREALTIME/[.,]/}; printf '%d.%d' $(((t - $1) / 1000000)) $(((t - $1) / 100000 % 10)); }

# The report of xunit without what other tests say and without its own chatter.
failures_of() {
    awk '/^  (Discovering|Discovered|Starting|Finished):/ || /^=== TEST/ { skip = 0; next }
         /^Ok, passed [0-9]+ tests\.$/ { next }
         /^    [^ ].*(\[(SKIP|PASS)\]$|\[OUTPUT\] )/ { skip = 1; next }
         /^ ? ? ? ?[^ ]/ { skip = 0 }
         !skip' "$1"
}

# Each failed test with the beginning of its message and its line: whoever keeps only the end of a run still learns what failed.
causes_of() {
    awk -v project="$2" '/^    [^ ].*(\[FAIL\]$|Cleanup Failure|\[FATAL ERROR\])/ { sub(/^ +/, ""); sub(/ \[FAIL\]$/, ""); print "failed: " project ": " $0; left = 6; open = 1; next }
         /^ ? ? ? ?[^ ]/ || /^      Output:/ { open = 0 }
         /^      Stack Trace:/ { left = 0 }
         open && /^        tests\/.*Tests\.cs\(/ { sub(/: at .*/, ""); sub(/^ +/, ""); print "    " $0; open = 0 }
         open && NF && left-- > 0 { print substr($0, 3, 300) }' "$1"
}

skips_of() {
    awk -v project="$2" '/^    [^ ].*\[SKIP\]$/ { name = $0; sub(/^ +/, "", name); sub(/ \[SKIP\]$/, "", name); want = 1; next }
         want && /^      / { sub(/^ +/, ""); print "skipped: " project ": " name ": " $0 }
         { want = 0 }' "$1"
}

# finish NAME STATUS START : reports one project and adds it to the totals.
finish() {
    local name=$1 status=$2 start=$3 log=$state/tests/$1.log counts total=0 errors=0 bad=0 skip=0 notrun=0 problem=''
    counts=$(sed -nE 's/^   .* Total: ([0-9]+)(, Errors: ([0-9]+), Failed: ([0-9]+), Skipped: ([0-9]+), Not Run: ([0-9]+).*)?$/\1 \3 \4 \5 \6/p' "$log" | tail -n 1)
    read -r total errors bad skip notrun <<<"$counts"
    total=${total:-0} errors=${errors:-0} bad=${bad:-0} skip=${skip:-0} notrun=${notrun:-0}
    if ((status == 124 || status == 137)); then
        problem="did not end within $limit s and was stopped (a 'Long Running Test' line above names the test; SPM_TEST_TIMEOUT=SECONDS allows more)"
    elif [[ -z $counts ]]; then
        problem="crashed before it reported (exit $status)"
    elif ((status != 0 && bad + errors == 0)); then
        problem="ended with exit $status although no test failed"
    fi
    if [[ -n $problem || $bad -gt 0 || $errors -gt 0 ]]; then
        echo "── $name"
        failures_of "$log"
        causes_of "$log" "$name" >>"$state/tests/causes"
        [[ -n $problem ]] && { echo "failed: $name $problem. Whole output: $log" | tee -a "$state/tests/causes"; bad=$((bad + 1)); }
    fi
    local good=$((total - bad - errors - skip - notrun))
    ((good < 0)) && good=0
    passed=$((passed + good)) failed=$((failed + bad + errors)) skipped=$((skipped + skip))
    ((total + bad > 0)) && printf '%-20s %5d passed %4d failed %4d skipped %8s s\n' "$name" "$good" $((bad + errors)) "$skip" "$(seconds "$start")"
    sed -nE 's/^ +[^ ]+ \[OUTPUT\] (figure: )/  \1/p' "$log"
    skips_of "$log" "$name" >>"$state/tests/skips"
}

# ── the run ─────────────────────────────────────────────────────────────────────────────────────────────────────────

read_arguments() {
    local full=''
    while (($# > 0)); do
        case $1:${2:-} in
            --lab:core) only+=(Lab); shift ;;
            --lab:full) only+=(Lab); full=1; shift ;;
            --full:*) full=1 ;;
            -h:* | -\?:* | --help:*) echo "usage: $test_usage"; exit 0 ;;
            -*) say "unknown option $1; usage: $test_usage"; exit 2 ;;
            *) if [[ -f $root/tests/$1/$1.csproj ]]; then only+=("$1"); else filters+=(-method "*$1*"); fi ;;
        esac
        shift
    done
    if [[ -n $full ]]; then
        filters+=(-explicit on)
        limit=7200
    fi
    limit=${SPM_TEST_TIMEOUT:-$limit}
    [[ $limit =~ ^[1-9][0-9]*$ ]] || { say "SPM_TEST_TIMEOUT=$limit is not a number of seconds."; exit 2; }
}

project_of() { case $1 in *.Seeds | Interop.* | Lab.*) echo "${1%.*}" ;; *) echo "$1" ;; esac; }

# One a line, in the order in which they start. The seeds are alone, since how many there are in their time depends on it. Then comes what
# only computes, the slow ones first. Then the nodes, whose leases must not wait for a processor, beside tests that mostly sleep. At the end
# the virtual hosts, each with a core.
projects_to_run() {
    local name project
    for name in Simulation.Seeds Interop SpmNode.Tests Simulation LocalPool.Tests "$root"/tests/*/*.csproj \
        Interop.Nodes SanlockInterop Interop.Waiting Lab.Thin Lab.Share Lab; do
        [[ $name == */Lab.csproj || $name == */SanlockInterop.csproj ]] && continue
        name=${name##*/} name=${name%.csproj} project=$(project_of "$name")
        # Its program alone may be left of a project that is gone.
        [[ -f $root/tests/$project/$project.csproj && -x $root/tests/$project/bin/Release/net10.0/$project ]] || continue
        [[ ${#only[@]} -eq 0 || " ${only[*]} " == *" $project "* ]] && printf '%s\n' "$name"
    done | awk '!seen[$0]++'
}

# run_projects NAME... : two at a time, since more would only make each other's timings worse.
run_projects() {
    local name project part pid status start
    local -A name_of=() start_of=()
    # These need one virtual host each, so the two groups run side by side.
    local thin=(-class '*.Lab.Thin*' -class '*.LinkedVolumeTests') share=(-class '*.ShareTests' -class '*.FileDomainTests' -class '*.MappedVolumeTests')
    local nodes=(-class '*.Interop.Nodes.*' -class '*.Interop.Live.*' -class '*.Interop.Demo.*' -class '*.Interop.Guest.*' -class '*.Interop.Released.*'
        -class '*.TwoMachinesTests' -class '*.Machines.TokenTests')
    local waiting=(-class '*.CutNetworkTests' -class '*.SleepTests' -class '*.WdmdTests' -class '*SanlockTests' -class '*.CliLease*')
    trap 'kill "${!name_of[@]}" 2>/dev/null; wait; exit 130' INT TERM HUP

    for name in "$@" ''; do
        # These begin when all before them have ended. The empty name waits for all.
        while ((${#name_of[@]} >= 2)) || [[ ( -z $name || $name =~ ^(Interop.Nodes|Lab.Thin|Lab)$ || " ${name_of[*]-} " == *.Seeds* ) && ${#name_of[@]} -gt 0 ]]; do
            wait -n -p pid "${!name_of[@]}" 2>/dev/null     # a crash is reported below, not by the shell
            status=$?
            finish "${name_of[$pid]}" "$status" "${start_of[$pid]}"
            unset "name_of[$pid]"
        done
        [[ -n $name ]] || continue
        start=${EPOCHREALTIME/[.,]/} project=$(project_of "$name")
        case $name in
            Simulation.Seeds) part=(-trait part=seeds) ;;
            Simulation) part=(-trait- part=seeds) ;;
            Interop) part=("${nodes[@]/#-class/-class-}" "${waiting[@]/#-class/-class-}") ;;
            Interop.Nodes) part=("${nodes[@]}") ;;
            Interop.Waiting) part=(-maxThreads 1 "${waiting[@]}") ;;
            Lab.Thin) part=(-showLiveOutput "${thin[@]}") ;;
            Lab.Share) part=(-showLiveOutput "${share[@]}") ;;
            Lab) part=(-showLiveOutput "${thin[@]/#-class/-class-}" "${share[@]/#-class/-class-}") ;;
            *) part=() ;;
        esac
        # timeout stops the whole group, nodes and guests a test started included; pdeathsig does so when this script is killed.
        setpriv --pdeathsig TERM timeout -k 10 "$limit" "$root/tests/$project/bin/Release/net10.0/$project" -noColor -noLogo \
            -longRunning 60 -xml "$state/tests/$name.xml" "${filters[@]}" "${part[@]}" >"$state/tests/$name.log" 2>&1 </dev/null 8>&- &
        name_of[$!]=$name start_of[$!]=$start
    done
    trap - INT TERM HUP
}

run_tests() {
    local projects starting
    read_arguments "$@"
    prepare_tools lab

    mkdir -p "$state/tests" || die "cannot create $state: make the clone writable."
    exec 8>"$state/tests/lock"
    if ! flock -n 8; then
        say "another ./spm test is running in this clone, waiting for it"
        flock 8
    fi
    if [[ ${SPM_NO_BUILD:-} != 1 ]] && ! build all "$root/ovirt-spm.sln" "$program" "$root/src" "$root/tests"; then
        echo "0 passed, 1 failed"
        exit 1
    fi

    rm -f "$state"/tests/*.{log,xml}
    : >"$state/tests/skips" && : >"$state/tests/causes"
    mapfile -t projects < <(projects_to_run)
    mapfile -t starting < <(printf '%s\n' "${projects[@]}" | grep -xE 'Interop|Lab|LocalPool.Tests|SanlockInterop')
    precompile "${starting[@]}"
    # Most processes live for seconds: they optimise a method after 0x800 calls, not after 30.
    DOTNET_TC_CallCountThreshold=800 run_projects "${projects[@]}"

    cat "$state"/tests/{skips,causes}
    if ((passed + failed + skipped == 0)); then
        say "no test ran: is the filter ($*) the name of a project in tests/ or part of a test's name?"
    fi
    if ((skipped > 0)); then
        echo "$passed passed, $failed failed, $skipped skipped"
    else
        echo "$passed passed, $failed failed"
    fi
    ((failed == 0 && passed > 0))
}
