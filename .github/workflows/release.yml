name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: '1'
  DOTNET_NOLOGO: '1'

jobs:
  # Debian 12 is the oldest system on which the packages must run.
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl gcc git libc6-dev libicu72
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@67a3573c9a986a3f9c594539f4ab511d57bb3ce9 # v4.3.1
        with:
          dotnet-version: 10.0.x
      - name: Build the packages
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          ./spm package --arch amd64 --output .build/release
          ./spm package --arch arm64 --output .build/release
      # The packages have another name if the tag differs from the version in Directory.Build.props.
      - name: Write the checksums
        working-directory: .build/release
        run: |
          version=${GITHUB_REF_NAME#v}
          sha256sum "ovirt-spm_${version}_amd64.deb" "ovirt-spm_${version}_arm64.deb" "ovirt-spm-proxmox_${version}_all.deb" >SHA256SUMS
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: packages
          path: .build/release
          include-hidden-files: true

  # Only this job may write to the repository, and it runs no code from there.
  draft:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      actions: read
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - run: gh run download "$GITHUB_RUN_ID" --name packages
      - run: sha256sum --check SHA256SUMS
      - name: Create the draft
        run: |
          docs=$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/docs
          notes="Before you upgrade, read [the upgrade guide]($docs/guides/upgrading.md)"
          notes="$notes and [the steps for the release that you run now]($docs/reference/upgrades.md)."
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "ovirt-spm ${GITHUB_REF_NAME#v}" --notes "$notes" \
            ./*.deb SHA256SUMS
