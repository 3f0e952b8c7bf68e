# shellcheck shell=bash
# `./spm fuzz [--minutes M] [TARGET...]`: afl-fuzz on a copy of tests/Fuzz that SharpFuzz has instrumented. Sourced by ./spm.
: "${root:?is set by ./spm}" "${state:?}"

run_fuzzer() {
    local built=$root/tests/Fuzz/bin/Release/net10.0 minutes=5 failed=0 work target targets known findings
    if [[ ${1:-} == --minutes ]]; then
        [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || die "--minutes takes a whole number."
        minutes=$2
        shift 2
    fi
    [[ ${SPM_NO_BUILD:-} == 1 ]] || build fuzz "$root/tests/Fuzz/Fuzz.csproj" "$built/Fuzz" "$root/src" "$root/tests" || return
    mapfile -t known < <("$built/Fuzz" targets)
    targets=("${@:-${known[@]}}")
    for target in "${targets[@]}"; do
        [[ " ${known[*]} " == *" $target "* ]] || die "usage: ./spm fuzz [--minutes M] [TARGET...]. The targets are: ${known[*]}."
    done
    prepare_tools afl-fuzz qemu-img xz
    work=$(mktemp -d "$state/fuzz-XXXX") && cp -a "$built" "$work/bin" && "$built/Fuzz" instrument "$work/bin" || return
    for target in "${targets[@]}"; do
        mkdir -p "$work/$target/seeds" && "$built/Fuzz" seeds "$target" "$work/$target/seeds" || return
    done
    for target in "${targets[@]}"; do
        fuzz_target "$work" "$target" "$minutes" >"$work/$target/log" 2>&1 || die "afl-fuzz failed; see $work/$target/log."
        mapfile -t findings < <(find "$work/$target"/default/{crashes,hangs} -name 'id*')
        say "$target: $(sed -n 's/^execs_done *: //p' "$work/$target/default/fuzzer_stats") inputs, ${#findings[@]} findings"
        if ((${#findings[@]} > 0)); then
            say "to reproduce the first: $built/Fuzz fuzz $target <'${findings[0]}'"
            failed=1
        fi
    done
    return "$failed"
}

# fuzz_target WORK TARGET MINUTES : an input that needs more than 256 MiB or 10 s is a finding.
fuzz_target() (
    TMPDIR=$(mktemp -d /dev/shm/fuzz-XXXX) || exit
    trap 'rm -rf "$TMPDIR"' EXIT
    export TMPDIR AFL_TMPDIR=$TMPDIR DOTNET_GCHeapHardLimit=0x10000000 DOTNET_ThreadPool_UnfairSemaphoreSpinLimit=0
    export AFL_SKIP_BIN_CHECK=1 AFL_NO_UI=1 AFL_NO_AFFINITY=1 AFL_SKIP_CPUFREQ=1 AFL_I_DONT_CARE_ABOUT_MISSING_CRASHES=1 AFL_MAP_SIZE=65536
    export AFL_FAST_CAL=1 AFL_DISABLE_TRIM=1
    afl-fuzz -i "$1/$2/seeds" -o "$1/$2" -V "$(($3 * 60))" -t 10000 -- "$1/bin/Fuzz" fuzz "$2"
)
