# shellcheck shell=bash
# Compiles the commands that only talk to a node to native code. Sourced for `./spm package` and `./spm test`; ./spm defines
#   root, state, say, compile
# It gives:
#   compile_native BUILT ARCHITECTURE FOLDER    makes FOLDER/spm from the assemblies in BUILT, which may have been built for any processor.
#                                               It says why it fails, and returns 2 if only the compiler or the linker is missing.
: "${root:?is set by ./spm, which sources this file}" "${state:?}"

compile_native() {
    local built=$1 arch=$2 folder=$3 work status=0
    if [[ $arch != "$(dpkg --print-architecture 2>/dev/null)" ]]; then
        say "the native spm can only be linked on a Debian machine of the architecture $arch."
        return 2
    fi
    if ! gcc -x c -o /dev/null - <<<'int main(void) { return 0; }' 2>/dev/null; then
        say "the native spm needs a linker: install the Debian packages gcc and libc6-dev."
        return 2
    fi
    work=$(mktemp -d "$state/native.XXXXXX") || return 1
    if compile publish "$root/packaging/native/native.csproj" -r "linux-${arch/amd64/x64}" --artifacts-path "$work" -o "$work/out" \
        -p:Built="$built" -p:CppCompilerAndLinker=gcc -p:PathMap="$work=/native%2C$root=/ovirt-spm" >"$work/log" 2>&1; then
        install -D "$work/out/native" "$folder/spm" || status=1
    elif grep -qE 'NU1101|NU1102|NU1301' "$work/log"; then
        say "NuGet does not give the SDK's compiler for the native spm (Microsoft.DotNet.ILCompiler)."
        status=2
    else
        awk 'NF && !seen[$0]++' "$work/log" >&2
        say "the native spm could not be built; the messages above say why."
        status=1
    fi
    rm -rf "$work"
    return "$status"
}
