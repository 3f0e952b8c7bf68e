# shellcheck shell=bash
# Reads tests/suites.tsv. Sourced by tests/run.sh, with `root` set to the clone. It gives:
#   suites                                          the names in the table's order, without `default`
#   projects_of, tools_of, classes_of, load_of      its columns by name, `default` included
#   suites_for PATH...                              prints the suites that changes to these paths select
: "${root:?is set by ./spm}"

suites=()
declare -A projects_of tools_of classes_of load_of paths_of

read_suites() {
    local name projects needed classes load paths
    # shellcheck disable=SC2034 # tests/run.sh reads the columns
    while IFS=$'\t' read -r name projects needed classes load paths; do
        [[ $name == '#'* ]] && continue
        [[ $name == default ]] || suites+=("$name")
        projects_of[$name]=$projects tools_of[$name]=${needed#-} classes_of[$name]=$classes load_of[$name]=$load paths_of[$name]=$paths
    done <"$root/tests/suites.tsv"
}

# names_path SUITE PATH
names_path() {
    local pattern patterns project
    read -ra patterns <<<"${paths_of[$1]}"
    for pattern in "${patterns[@]}"; do
        # shellcheck disable=SC2053 # a pattern
        [[ $2 == $pattern ]] && return 0
    done
    [[ $1 != default && $2 == tests/* && $2 != *.md ]] || return 1
    for project in ${projects_of[$1]}; do
        [[ $2 == tests/$project/* ]] || continue
        # A file with tests selects the suites that it names; a helper may serve any suite of its project.
        ! grep -qsE '\[(Fact|Theory)' "$root/$2" || grep -qsE "\"(suite|sweep)\", \"$1\"" "$root/$2" && return 0
    done
    return 1
}

suites_for() {
    local path suite found
    local -A selected=()
    for path; do
        found=''
        names_path default "$path" || grep -qsE '\[(Fact|Theory)' "$root/$path" && found=1
        for suite in "${suites[@]}"; do
            names_path "$suite" "$path" && selected[$suite]=1 found=1
        done
        [[ -n $found ]] || { printf '%s\n' "${suites[@]}"; return; }
    done
    for suite in "${suites[@]}"; do
        [[ -z ${selected[$suite]:-} ]] || echo "$suite"
    done
}

read_suites
