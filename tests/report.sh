# shellcheck shell=bash
# Turns xunit's output into the report of `./spm test`. Sourced by tests/run.sh. It gives:
#   finish NAME STATUS START    prints one job's line and its failures, and counts them
#   passed, failed, skipped     the totals
: "${state:?is set by ./spm}" "${limit:?is set by tests/run.sh}"

passed=0 failed=0 skipped=0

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

figures_of() { sed -nE 's/^ .* \[OUTPUT\] (figure: )/  \1/p' "$1"; }

# finish NAME STATUS START : reports one job and adds it to the totals.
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
    ((total + bad > 0)) && printf '%-28s %5d passed %4d failed %4d skipped %8s s\n' "$name" "$good" $((bad + errors)) "$skip" "$(seconds "$start")"
    figures_of "$log"
    skips_of "$log" "$name" >>"$state/tests/skips"
}
