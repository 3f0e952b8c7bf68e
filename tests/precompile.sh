# shellcheck shell=bash
# Tests start the program thousands of times, also in emulated hosts, and each start compiles it anew. So their copies are compiled
# ahead, as the package is. Sourced by tests/run.sh.
#   precompile PROJECT...   where the SDK's compiler cannot be had, it says so and the tests run as they were built
#   drop_stale_native       removes the native spm of an earlier build, which a benchmark would find
#   prepare_native          makes the package's native spm for the tests in EndToEnd, and names it in SPM_NATIVE unless that is set
: "${program:?is set by ./spm}" "${root:?}" "${state:?}" "${dotnet:?}"

# shellcheck source=packaging/native/compile.sh
source "$root/packaging/native/compile.sh"

# compile_ahead BUILT OUTPUT
compile_ahead() {
    local project=$2/compiler.csproj processor=x64 compiler framework library options references=()
    [[ $(uname -m) == aarch64 ]] && processor=arm64
    cat >"$project" <<END
<Project Sdk="Microsoft.NET.Sdk"><ItemGroup>
  <PackageDownload Include="Microsoft.NETCore.App.Crossgen2.linux-$processor" Version="[\$(BundledNETCoreAppPackageVersion)]" />
  <Compiler Include="\$(NuGetPackageRoot)microsoft.netcore.app.crossgen2.linux-$processor/\$(BundledNETCoreAppPackageVersion)/tools/crossgen2" />
</ItemGroup></Project>
END
    "$dotnet" restore "$project" --disable-build-servers -p:RestorePackagesWithLockFile=false -p:NuGetAudit=false || return
    compiler=$("$dotnet" msbuild "$project" -getItem:Compiler | sed -nE 's/.*"FullPath": "(.*)",/\1/p')
    for framework in NETCore AspNetCore; do
        references+=(-r "$(printf '%s\n' "$DOTNET_ROOT/shared/Microsoft.$framework.App"/10.* | sort -V | tail -n 1)/*.dll")
    done
    for library in "$1"/*.dll; do
        # Most of what a start still compiles is the framework's generic code over our types. Only our libraries have symbols.
        options=()
        [[ -f ${library%.dll}.pdb ]] && options=(--opt-cross-module '*' --non-local-generics-module '*')
        "$compiler" "$library" -o "$2/${library##*/}" -O "${options[@]}" -r "$1/*.dll" "${references[@]}" || return
    done
}

precompile() {
    local built=${program%/*} native=$state/native sum project library copy
    (($# > 0)) || return 0
    sum=$(cat "$built"/*.dll | sha256sum)
    if [[ ! -f $native/stamp || $(<"$native/stamp") != "$sum" ]]; then
        rm -rf "$native" && mkdir -p "$native" || return 0
        if ! compile_ahead "$built" "$native" >"$native/log" 2>&1 </dev/null 8>&-; then
            say "the program is not compiled ahead, so the tests take longer (log: $native/log)"
            return 0
        fi
        printf '%s\n' "$sum" >"$native/stamp"
    fi
    for project; do
        for library in "$native"/*.dll; do
            copy=$root/tests/$project/bin/Release/net10.0/${library##*/}
            if cmp -s "$built/${library##*/}" "$copy"; then
                cp "$library" "$copy.new" && mv -f "$copy.new" "$copy"
            fi
        done
    done
}

native_folder=$root/tests/EndToEnd/bin/Release/net10.0/native

native_sum() { cat "${program%/*}"/*.dll "$root"/packaging/native/*.* | sha256sum; }

drop_stale_native() {
    [[ -f $native_folder/stamp && $(<"$native_folder/stamp") == "$(native_sum)" ]] || rm -rf "$native_folder"
}

prepare_native() {
    [[ ! -v SPM_NATIVE ]] || return 0
    if [[ ! -d $native_folder ]]; then
        say "compiling the native spm, which takes minutes; SPM_NATIVE='' leaves it out"
        compile_native "${program%/*}" "$(dpkg --print-architecture 2>/dev/null)" "$native_folder"
        case $? in
            0) native_sum >"$native_folder/stamp" ;;
            2) return 0 ;;
            *) return 1 ;;
        esac
    fi
    export SPM_NATIVE=$native_folder/spm
}
