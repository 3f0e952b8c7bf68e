# shellcheck shell=bash
# Finds the tests of the soak in the sources, because xunit does not list which tests are explicit. SuiteTraitTests compares the result
# with the compiled attributes. Sourced by tests/run.sh. It gives:
#   has_part PART                   whether tests/soak.tsv has that part
#   soak_tests PART [PROJECT...]    prints `SUITE.PROJECT CLASS.METHOD` for each test of the part, or of all parts if PART is empty
: "${root:?is set by ./spm}"

has_part() { grep -v '^#' "$root/tests/soak.tsv" | cut -f 1 | grep -qxF -- "$1"; }

soak_tests() (
    local files
    cd -- "$root/tests" || exit
    (($# > 1)) || set -- "$1" *
    mapfile -t files < <(grep -rlF --include='*.cs' --exclude-dir={bin,obj} 'Explicit = true' -- "${@:2}" | LC_ALL=C sort)
    awk -F '\t' -v wanted="$1" '
        function part_of(suite, row) {
            for (row = 1; row <= rows; row++) if (suites[row] == suite && FILENAME ~ patterns[row]) return parts[row]
        }
        FILENAME == "soak.tsv" { if (!/^#/) { rows++; parts[rows] = $1; suites[rows] = $2; patterns[rows] = $3 }; next }
        /^ *\[.*Explicit = true/ || /^ .*Explicit = true\)\]$/ { is_explicit = 1 }
        /^ *\[.*Trait\("suite", "/ { suite = $0; sub(/.*"suite", "/, "", suite); sub(/".*/, "", suite) }
        /^public .*class / { class = $0; sub(/.*class /, "", class); sub(/[ (].*/, "", class); class_suite = suite; suite = "" }
        /^    public .*\(/ {
            if (suite == "") suite = class_suite
            method = $0; sub(/\(.*/, "", method); sub(/.* /, "", method)
            project = FILENAME; sub(/\/.*/, "", project)
            if (is_explicit && (wanted == "" || wanted == part_of(suite))) print suite "." project, class "." method
            is_explicit = 0; suite = ""
        }' soak.tsv "${files[@]}"
)
