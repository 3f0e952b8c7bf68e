# shellcheck shell=bash
# Makes a Debian package. Sourced by ./spm for `./spm package`, which defines what this file expects:
#   root, state, program, dotnet    the clone, the folder for what ./spm keeps, the built program, the SDK's command
#   say, die, compile               a message; a message and the end; the SDK's build
# It gives:
#   make_package ARGUMENT...        prints the path of the package; that of the Proxmox VE plugin is made beside it
: "${program:?is set by ./spm, which sources this file}" "${root:?}" "${state:?}" "${dotnet:?}"

# shellcheck source=packaging/native/compile.sh
source "$root/packaging/native/compile.sh"

package_usage='./spm package [--arch amd64|arm64] [--output DIRECTORY] [--quick]'

# The version that Directory.Build.props has; between releases with the commit behind it, so that a later commit is an update.
package_version() {
    local version tagged
    version=$(sed -nE 's|.*<Version>([^<]+)</Version>.*|\1|p' "$root/Directory.Build.props")
    [[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]] || die "Directory.Build.props has no <Version> such as 1.2.3."
    tagged=$(git -C "$root" tag --points-at HEAD 2>/dev/null) || { echo "$version"; return; }
    # Changes that are in no commit yet.
    if [[ -n $(git -C "$root" status --porcelain -- src packaging integrations Directory.Build.props Directory.Packages.props) ]]; then
        echo "$version+git$(commit %cd).changed$(date -u +%Y%m%d%H%M%S)"
    elif [[ $'\n'$tagged$'\n' == *$'\n'v$version$'\n'* ]]; then
        echo "$version"
    else
        echo "$version+git$(commit %cd).$(commit %h)"
    fi
}

commit() { TZ=UTC git -C "$root" log -1 --abbrev=9 --date=format-local:%Y%m%d%H%M%S --format="$1"; }

# publish RID FOLDER OPTION... : the program with its runtime. It is restored apart from everything else: lock files name no processor.
publish() {
    local rid=$1 folder=$2 unlocked
    shift 2
    CI='' compile publish "$root/src/SpmNode/SpmNode.csproj" -r "$rid" --self-contained --artifacts-path "$work/build" -o "$folder" \
        -p:ForPackage=true "$@" >"$work/build.log" 2>&1 ||
        { awk 'NF && !seen[$0]++' "$work/build.log" >&2; die "the program could not be built for $rid; the messages above say why. Its runtime comes from NuGet."; }
    # The same libraries as in every other build, byte for byte.
    unlocked=$(sed -nE 's/.*"contentHash": "(.*)".*/\1/p' "$work"/build/locks/*.json | sort -u |
        grep -vxFf <(sed -nE 's/.*"contentHash": "(.*)".*/\1/p' "$root"/src/{,Storage/}*/packages.lock.json))
    [[ -z $unlocked ]] || die "the package would have libraries that packages.lock.json does not name: $unlocked"
}

make_package() {
    local arch output='' quick='' version folder stage doc rid qemu writer options=() work=$state/package
    local command=spm start='It has no native spm, so commands start more slowly.'
    arch=$(dpkg --print-architecture 2>/dev/null) || die "dpkg is missing: packages are made on Debian."
    while (($# > 0)); do
        case $1 in
            --arch) arch=${2:-}; shift ;;
            --output) output=${2:-}; shift ;;
            --quick) quick=1 ;;
            -h | -\? | --help) echo "usage: $package_usage"; exit 0 ;;
            *) say "unknown argument $1; usage: $package_usage"; exit 2 ;;
        esac
        shift || die "a value is missing; usage: $package_usage"
    done
    case $arch in
        amd64) rid=linux-x64 qemu=qemu-system-x86 ;;
        arm64) rid=linux-arm64 qemu=qemu-system-arm ;;
        *) die "there are packages for amd64 and arm64, not for '$arch'." ;;
    esac
    output=${output:-$work}
    mkdir -p "$work" "$output" || die "cannot create $work and $output."
    exec 9>"$work/lock"
    flock -n 9 || { say "another package is being made, waiting for it"; flock 9; }

    version=$(package_version) || exit 1
    # Files are as old as the commit: the same sources make the same bytes.
    export SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(commit %ct 2>/dev/null || stat -c %Y "$root/Directory.Build.props")}
    stage=$work/stage-$arch doc=$stage/usr/share/doc/ovirt-spm folder=$stage/usr/lib/ovirt-spm/program
    rm -rf "$stage"
    mkdir -p "$stage/DEBIAN" "$stage/usr/bin" "$stage/usr/lib/systemd/system" "$doc"

    # Compiled in advance, and in one piece with the runtime: else all that is generic over our types is compiled at each start.
    [[ -n $quick ]] || options+=(-p:PublishReadyToRun=true -p:PublishReadyToRunComposite=true)
    say "building ovirt-spm $version for $arch (log: ${work#"$PWD/"}/build.log)"
    publish "$rid" "$folder" "${options[@]}"
    # For traces with LTTng, which would have to be installed; documentation for compilers.
    rm -f "$folder"/libcoreclrtraceptprovider.so "$folder"/*.xml
    if [[ -z $quick ]]; then
        compile_native "$work/build/bin/SpmNode/release_$rid" "$arch" "$folder/native"
        case $? in
            0) command=native/spm start='Its command spm is native code.' ;;
            2) say "the package has the managed program alone, so its commands start more slowly." ;;
            *) exit 1 ;;
        esac
    fi
    ln -s "../lib/ovirt-spm/program/$command" "$stage/usr/bin/spm"

    # Manual, completion and example are the program's own words.
    if [[ $arch == "$(dpkg --print-architecture)" ]]; then
        writer=$folder/spm
    else
        build_program || exit 1
        writer=$program
    fi
    "$writer" manual "$stage/usr/share" >/dev/null || die "the manual could not be written."
    find "$stage/usr/share/man" -type f -exec gzip -9n {} +
    mkdir -p "$doc/examples" && mv "$stage/usr/share/spm/node.json" "$doc/examples/" && rmdir "$stage/usr/share/spm"
    cp "$root"/docker/grafana/dashboards/*.json "$root"/packaging/{health-mail,guests.yml} "$doc/examples/"
    guides "$doc" || die "the guides could not be copied."
    mv "$stage/usr/share/zsh/site-functions" "$stage/usr/share/zsh/vendor-completions"

    cp "$root/packaging/spm-node.service" "$root/packaging/spm-local@.service" "$stage/usr/lib/systemd/system/"
    cp "$root/packaging/spm-gateway.service" "$stage/usr/lib/systemd/system/"
    # The nodes of attached domains have the same sandbox.
    sed -e 's|/etc/spm/node.json|/etc/spm/domains/%i.json|' -e '/^Description=/s|$| of the domain %i|' \
        -e '/^ExecStart=/s|$| --config /etc/spm/domains/%i.json|' \
        "$root/packaging/spm-node.service" >"$stage/usr/lib/systemd/system/spm-node@.service"
    cp "$root"/packaging/spm-backup.{service,timer} "$stage/usr/lib/systemd/system/"
    install -D "$root/packaging/libvirt-hook" "$stage/etc/libvirt/hooks/qemu.d/spm"
    install -D "$root/packaging/fence_pacemaker" "$stage/usr/sbin/fence_pacemaker"
    install -D "$root/packaging/apparmor-libvirt-qemu" "$stage/etc/apparmor.d/abstractions/libvirt-qemu.d/ovirt-spm"
    install -D "$root/packaging/sysctl.conf" "$stage/usr/lib/sysctl.d/30-ovirt-spm.conf"
    install -D "$root/packaging/tmpfiles.conf" "$stage/usr/lib/tmpfiles.d/ovirt-spm.conf"
    (cd "$stage" && find etc -type f -printf '/%p\n' | LC_ALL=C sort) >"$stage/DEBIAN/conffiles"
    licences "$folder" >"$doc/copyright"
    gzip -9n <"$(compgen -G "$(packages)/microsoft.netcore.app.runtime.$rid/*/THIRD-PARTY-NOTICES.TXT" | tail -n 1)" >"$doc/dotnet-notices.gz"
    printf 'ovirt-spm (%s) unstable; urgency=medium\n\n  * The program as of this version; its history is in the repository.\n\n -- The ovirt-spm authors <ovirt-spm@localhost>  %s\n' \
        "$version" "$(date -u -R -d "@$SOURCE_DATE_EPOCH")" | gzip -9n >"$doc/changelog.gz"
    mkdir -p "$stage/usr/share/lintian/overrides" && cp "$root/packaging/lintian-overrides" "$stage/usr/share/lintian/overrides/ovirt-spm"

    find "$stage" -type d -exec chmod 755 {} + -o -type f -exec chmod 644 {} +
    chmod 755 "$folder/spm" "$folder/$command" "$folder/createdump" "$stage/etc/libvirt/hooks/qemu.d/spm" "$stage/usr/sbin/fence_pacemaker"
    cp "$root"/packaging/{postinst,prerm,postrm} "$stage/DEBIAN/" && chmod 755 "$stage"/DEBIAN/*
    sed -e "s/@VERSION@/$version/; s/@ARCHITECTURE@/$arch/; s/@QEMU@/$qemu/; s/@SIZE@/$(du -k -s --apparent-size "$stage/usr" | cut -f1)/" \
        -e "s/@START@/$start/" "$root/packaging/control" >"$stage/DEBIAN/control"
    (cd "$stage" && find usr -type f -print0 | LC_ALL=C sort -z | xargs -0 md5sum) >"$stage/DEBIAN/md5sums"
    chmod 644 "$stage"/DEBIAN/{conffiles,control,md5sums}

    dpkg-deb --root-owner-group ${quick:+-Zgzip -z1} --build "$stage" "$output/ovirt-spm_${version}_$arch.deb" >/dev/null || exit 1
    plugin_package "$version" "$doc/changelog.gz" "$output/ovirt-spm-proxmox_${version}_all.deb" || exit 1
    rm -rf "$stage"
    exec 9>&-
    echo "$output/ovirt-spm_${version}_$arch.deb"
}

# guides DIRECTORY: installs the users' manual and the alerts that refer to it. A link to any other file becomes plain text.
guides() {
    cp -r "$root/README.md" "$root/docs" "$1/" && rm -r "$1/docs/internals" &&
        sed -i -E 's,\[([^]]+)\]\(((tests|docs/internals)/[^)#]+|[A-Z]+\.md)[^)]*\),\1 (\2 in the source),g' "$1/README.md" &&
        sed -i -E 's,\]\(\.\./internals/,](../../docs/internals/,g
            s,\[([^]]+)\]\(\.\./\.\./([^)#]+)[^)]*\),\1 (\2 in the source),g' "$1"/docs/*/*.md &&
        sed 's| docs/| /usr/share/doc/ovirt-spm/docs/|' "$root/docker/alerts.yml" >"$1/examples/alerts.yml"
}

# plugin_package VERSION CHANGELOG FILE
plugin_package() {
    local source=$root/integrations/proxmox stage=$work/stage-proxmox
    local doc=$stage/usr/share/doc/ovirt-spm-proxmox
    rm -rf "$stage"
    mkdir -p "$stage/DEBIAN" "$stage/usr/share/perl5" "$doc" &&
        cp -r "$source/PVE" "$stage/usr/share/perl5/" && cp "$source/LICENSE" "$doc/copyright" && cp "$2" "$doc/" &&
        cp "$source/debian/triggers" "$stage/DEBIAN/" && sed "s/@VERSION@/$1/" "$source/debian/control" >"$stage/DEBIAN/control" &&
        chmod -R u=rwX,go=rX,g-s "$stage" && dpkg-deb --root-owner-group --build "$stage" "$3" >/dev/null || return 1
    rm -rf "$stage"
    say "the plugin for Proxmox VE is $3"
}

# The licences of what is in the package, from the packages themselves.
licences() {
    local folder=$1 library nuspec cache
    cat "$root/packaging/copyright"
    cache=$(packages)
    sed -nE 's|^    "([^"]+)/([^"/]+)": \{$|\1/\2|p' "$folder/spm.deps.json" | sort -u | while read -r library; do
        nuspec=$(compgen -G "$cache/${library,,}/*.nuspec") || nuspec=$(compgen -G "$cache/$(runtime_pack "${library,,}")/*.nuspec") || continue
        printf '%s: %s. %s\n' "${library%/*}" "$(element license "$nuspec")" "$(element copyright "$nuspec")"
    done
}

packages() { "$dotnet" nuget locals global-packages --list | sed 's/^global-packages: //; s|/$||'; }

runtime_pack() { [[ $1 == runtimepack.* ]] && printf '%s' "${1#runtimepack.}"; }

element() { sed -nE "s|.*<$1[^>]*>([^<]*)</$1>.*|\1|p" "$2"; }
