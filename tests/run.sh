# shellcheck shell=bash
# Selects tests and runs their projects as programs. Sourced by ./spm for `./spm test`, which defines what this file expects:
#   root, state, program    the clone, the folder for what ./spm keeps, the built program
#   say, die, build         build as in ./spm
#   prepare_tools           of tests/tools.sh
# It gives:
#   run_tests ARGUMENT...   what `./spm test` does; succeeds if tests ran and none failed. The last line is `N passed, N failed`,
#                           with `, N skipped` if any were. The whole output of each job stays in $state/tests.
# A job is the tests of one suite in one project, written SUITE.PROJECT.
: "${program:?is set by ./spm, which sources this file}" "${root:?}" "${state:?}"

test_usage='./spm test [SUITE|PROJECT|TEST...] [--all|--changed[=COMMIT]] [--full] [--part K] [--lab core|full] [--repeat N] [--load] [--list]'

# What was asked for, and the seconds that each job has.
chosen=() only=() filters=() explicit=off repeat=1 load='' list='' part='' limit=7200
jobs=()
# Each job's tests in the soak, one CLASS.METHOD a line.
declare -A soak_of=()

# shellcheck source=tests/suites.sh
source "$root/tests/suites.sh"
# shellcheck source=tests/soak.sh
source "$root/tests/soak.sh"
# shellcheck source=tests/report.sh
source "$root/tests/report.sh"
# shellcheck source=tests/precompile.sh
source "$root/tests/precompile.sh"

# ── selecting ───────────────────────────────────────────────────────────────────────────────────────────────────────

misuse() { say "$1; usage: $test_usage"; exit 2; }

among() { [[ " ${*:2} " == *" $1 "* ]]; }

# choose_changed [COMMIT] : by all that differs from it, or else from the upstream branch; uncommitted and new files count.
choose_changed() {
    local base paths
    base=$(git -C "$root" merge-base HEAD "${1:-"@{upstream}"}" 2>/dev/null) ||
        misuse "git does not know ${1:-an upstream branch} here: name the base with --changed=COMMIT"
    mapfile -d '' paths < <(git -C "$root" diff -z --name-only --no-renames "$base"; git -C "$root" ls-files -z --others --exclude-standard)
    mapfile -t -O "${#chosen[@]}" chosen < <(echo default; suites_for "${paths[@]}")
}

read_arguments() {
    while (($# > 0)); do
        case $1:${2:-} in
            --lab:core) only+=(Lab); shift ;;
            --lab:full) only+=(Lab); explicit=on; shift ;;
            --full:*) explicit=on ;;
            soak:*) explicit=only ;;
            --part:*) part=${2:-none}; shift ;;
            --all:*) chosen+=(default "${suites[@]}") ;;
            --changed:*) choose_changed ;;
            --changed=*) choose_changed "${1#*=}" ;;
            --repeat:*) repeat=${2:-}; shift ;;
            --load:*) load=1 ;;
            --list:*) list=1 ;;
            -h:* | -\?:* | --help:*) printf '%s\n' "usage: $test_usage" "suites: default ${suites[*]} soak"; exit 0 ;;
            -*) misuse "unknown option $1" ;;
            *)
                if among "$1" default "${suites[@]}"; then chosen+=("$1")
                elif [[ -f $root/tests/$1/$1.csproj ]]; then only+=("$1")
                else filters+=(-method "*$1*"); fi
                ;;
        esac
        shift
    done
    [[ $repeat =~ ^[1-9][0-9]*$ ]] || misuse "--repeat takes a number of runs, not '$repeat'"
    [[ -z $part || $explicit == only ]] || misuse "only the soak has parts"
    [[ -z $part ]] || has_part "$part" || misuse "the soak has no part '$part' (see tests/soak.tsv)"
    [[ $explicit == off ]] || limit=21600
    limit=${SPM_TEST_TIMEOUT:-$limit}
    [[ $limit =~ ^[1-9][0-9]*$ ]] || misuse "SPM_TEST_TIMEOUT=$limit is not a number of seconds"
    if ((${#chosen[@]} == 0)); then
        chosen=(default)
        [[ ${#only[@]} -eq 0 && ${#filters[@]} -eq 0 && $explicit == off ]] || chosen+=("${suites[@]}")
    fi
}

runner_of() { echo "$root/tests/$1/bin/Release/net10.0/$1"; }

read_soak() {
    local job test
    while read -r job test; do
        soak_of[$job]+=$test$'\n'
    done < <(soak_tests "$part" "${only[@]}")
}

# has_tests SUITE PROJECT
has_tests() {
    [[ -v soak_of[$1.$2] ]] && return 0
    [[ $explicit != only ]] && among "$2" "${projects_of[$1]}"
}

select_jobs() {
    local suite project
    [[ $explicit == off ]] || read_soak
    for suite in default "${suites[@]}"; do
        among "$suite" "${chosen[@]}" || continue
        # The suite's own order comes first, because it starts its longest projects first.
        for project in ${projects_of[$suite]} ${projects_of[default]}; do
            among "$suite.$project" "${jobs[@]}" && continue
            ((${#only[@]} == 0)) || among "$project" "${only[@]}" || continue
            has_tests "$suite" "$project" && jobs+=("$suite.$project")
        done
    done
}

# Prints the tests of the soak, or else the suites.
list_jobs() {
    local job test
    if [[ $explicit != only ]]; then
        printf '%s\n' "${jobs[@]%%.*}" | uniq
        return
    fi
    for job in "${jobs[@]}"; do
        for test in ${soak_of[$job]}; do echo "$job $test"; done
    done
}

# Leaves out the jobs in which no test has the name that was asked for, so that their tools are not installed. Needs the build.
drop_empty_jobs() {
    local job project kept=()
    local -A found=()
    for job in "${jobs[@]}"; do
        project=${job#*.}
        [[ -v found[$project] ]] || found[$project]=$("$(runner_of "$project")" -list full/json "${filters[@]}" | sed 's/{"Assembly"/\n/g' |
            sed -nE 's/.*"suite":\["([^"]+)".*/\1/p; s/.*"sweep":\["([^"]+)".*/default \1/p; t; s/.*"Method".*/default/p' |
            sort -u | tr '\n' ' ')
        among "${job%%.*}" "${found[$project]}" && kept+=("$job")
    done
    jobs=("${kept[@]}")
}

# ── running ─────────────────────────────────────────────────────────────────────────────────────────────────────────

# start_job JOB : in the background.
start_job() {
    local suite=${1%%.*} options=("${filters[@]}") niceness=0 test
    rm -f "$state/tests/$1.xml"
    if [[ $suite == default ]]; then
        options+=(-trait- 'suite=*')
    else
        options+=(-trait "suite=$suite" -trait "sweep=$suite")
        local -x SPM_SWEEPS=whole
    fi
    if [[ $explicit == only ]]; then
        for test in ${soak_of[$1]}; do options+=(-class "*.${test%.*}"); done
    fi
    [[ $suite == lab-* || $explicit == only ]] && options+=(-showLiveOutput)
    [[ ${CI:-} == true ]] && options+=(-failSkips)
    [[ ${load_of[$suite]} == 0 && -z $load ]] && niceness=19
    # Most processes live for seconds: they optimise a method after 0x800 calls, not after 30. And a dozen of them share the cores,
    # so their idle threads sleep instead of spinning. They map compiled code once, and a killed one leaves no debugger pipes behind.
    local -x DOTNET_TC_CallCountThreshold=800 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
    local -x DOTNET_EnableWriteXorExecute=0 DOTNET_EnableDiagnostics=0
    # Their precompiled code is fast enough, and counting calls to compile it again would cost a seventh of the suites' CPU time.
    if [[ $suite != default && $explicit == off ]] && among "${1#*.}" EndToEnd Local.Tests SanlockCompatibility Walk; then
        local -x DOTNET_TC_CallCounting=0
    fi
    # OpenSSL would parse all of the system's CAs at each start of a node. Only the package's build needs them, for NuGet.
    [[ $suite == product || $explicit != off ]] || local -x SSL_CERT_FILE=/dev/null SSL_CERT_DIR=/nonexistent
    among native "${tools_of[$suite]}" || local -x SPM_NATIVE=''
    # timeout stops the whole group, nodes and guests a test started included; pdeathsig does so when this script is killed.
    setpriv --pdeathsig TERM nice -n "$niceness" timeout -k 10 "$limit" "$(runner_of "${1#*.}")" -noColor -noLogo \
        -longRunning 60 -maxThreads "${classes_of[$suite]}" -explicit "$explicit" -xml "$state/tests/$1.xml" "${options[@]}" \
        >"$state/tests/$1.log" 2>&1 </dev/null 8>&- &
}

idle_ticks() { awk '{ printf "%.0f", $5 + $6; exit }' /proc/stat; }

# The cores that other programs leave idle, at least one. It takes the best of ten samples, so that a short burst does not count.
idle_cores() {
    local sample before idle best=1 all
    all=$(nproc)
    for ((sample = 0; sample < 10 && best < all; sample++)); do
        before=$(idle_ticks)
        sleep 0.2     # 20 ticks of each core
        idle=$((($(idle_ticks) - before + 10) / 20))
        best=$((idle > best ? idle : best))
    done
    echo $((best < all ? best : all))
}

# run_jobs CORES
# Starts each job as soon as its load fits beside those that run. A little more than the cores carry keeps them busy; much more
# would make nodes miss their leases.
run_jobs() {
    local job pid status waiting=("${jobs[@]}") later free=$(($1 * 10 + 5))
    local -A job_of=() start_of=()
    trap 'kill "${!job_of[@]}" 2>/dev/null; exit 130' INT TERM HUP
    while ((${#waiting[@]} + ${#job_of[@]} > 0)); do
        later=()
        for job in "${waiting[@]}"; do
            if ((${load_of[${job%%.*}]} <= free || ${#job_of[@]} == 0)); then
                start_job "$job"
                job_of[$!]=$job start_of[$!]=${EPOCHREALTIME/[.,]/} free=$((free - ${load_of[${job%%.*}]}))
            else
                later+=("$job")
            fi
        done
        waiting=("${later[@]}")
        wait -n -p pid "${!job_of[@]}" 2>/dev/null     # a crash is reported below, not by the shell
        status=$? job=${job_of[$pid]}
        finish "$job" "$status" "${start_of[$pid]}"
        free=$((free + ${load_of[${job%%.*}]}))
        unset "job_of[$pid]"
    done
    trap - INT TERM HUP
}

# One busy process for each core. They end with this script.
start_load() {
    local core
    for ((core = 0; core < $(nproc); core++)); do
        setpriv --pdeathsig KILL sh -c 'while :; do :; done' </dev/null >/dev/null 2>&1 8>&- &
    done
}

# The default tier installs nothing and downloads nothing.
prepare_jobs() {
    local job needed=() starting=() compiling status=0
    for job in "${jobs[@]}"; do
        [[ $job == default.* ]] && continue
        read -ra needed <<<"${needed[*]} ${tools_of[${job%%.*}]}"
        among "${job#*.}" EndToEnd Lab Local.Tests SanlockCompatibility Walk && starting+=("${job#*.}")
    done
    precompile "${starting[@]}" &
    compiling=$!
    ((${#needed[@]} == 0)) || prepare_tools "${needed[@]}"
    drop_stale_native
    if among native "${needed[@]}"; then
        prepare_native || status=1
    fi
    wait "$compiling"
    return "$status"
}

summarize() {
    local suite left=() totals="$passed passed, $failed failed"
    cat "$state"/tests/{skips,causes}
    for suite in default "${suites[@]}"; do
        [[ " ${jobs[*]}" == *" $suite."* ]] || left+=("$suite")
    done
    [[ $explicit != off ]] || left+=(soak)
    if ((passed + failed + skipped == 0)); then
        say "no test ran: is '$*' a suite, a project in tests/, or part of a test's name? Tests of the soak need --full."
    elif ((${#left[@]} > 0)); then
        echo "not run: ${left[*]} (./spm test SUITE, --changed or --all)"
    fi
    ((skipped == 0)) || totals+=", $skipped skipped"
    echo "$totals"
}

run_tests() {
    local round cores=1
    read_arguments "$@"
    select_jobs
    if [[ -n $list ]]; then
        list_jobs
        return 0
    fi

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
    ((${#filters[@]} == 0)) || drop_empty_jobs
    prepare_jobs || { echo "0 passed, 1 failed"; exit 1; }

    : >"$state/tests/skips" && : >"$state/tests/causes"
    ((${#jobs[@]} < 2)) || cores=$(idle_cores)
    [[ -z $load ]] || start_load
    # Stops at the first round with a failure, whose logs then stay.
    for ((round = 1; round <= repeat && failed == 0; round++)); do
        ((repeat == 1)) || echo "round $round of $repeat"
        run_jobs "$cores"
    done
    summarize "$@"
    ((failed == 0 && passed > 0))
}
