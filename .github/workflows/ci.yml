name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: '1'
  DOTNET_NOLOGO: '1'

jobs:
  # As an ordinary user, with nothing but the SDK.
  default:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    outputs:
      suites: ${{ steps.plan.outputs.suites }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@67a3573c9a986a3f9c594539f4ab511d57bb3ce9 # v4.3.1
        with:
          dotnet-version: 10.0.x
      - run: dotnet test -c Release
      - id: plan
        run: echo "suites=$(./spm test --all --list | grep -vx default | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  # One job for each suite. At night, and when started by hand, each also runs its part of the soak.
  suite:
    needs: default
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 300 || 30 }}
    container:
      image: debian:${{ matrix.debian }}
      options: --privileged --init --volume /dev:/dev
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.default.outputs.suites) }}
        debian: [12]
        # QEMU 10
        include: [{ suite: guests, debian: 13 }]
    env:
      SUITE: ${{ matrix.suite }}
      SOAK: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && '--full' || '' }}
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git libicu${{ matrix.debian == 13 && 76 || 72 }}
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@67a3573c9a986a3f9c594539f4ab511d57bb3ce9 # v4.3.1
        with:
          dotnet-version: 10.0.x
      - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: ~/.nuget/packages
          key: nuget-${{ hashFiles('**/packages.lock.json') }}
      - if: env.SOAK != '' && matrix.suite == 'guests'
        name: Start libvirt
        run: |
          apt-get install -y --no-install-recommends libvirt-daemon-system libvirt-clients qemu-system-x86
          printf '%s\n' 'user = "root"' 'group = "root"' 'security_driver = "none"' 'namespaces = []' 'cgroup_controllers = []' \
            >>/etc/libvirt/qemu.conf
          virtlogd --daemon && libvirtd --daemon
          echo LIBVIRT_DEFAULT_URI=qemu:///system >>"$GITHUB_ENV"
      - run: ./spm test "$SUITE" ${SOAK:+"$SOAK"}
      - if: always()
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: ${{ matrix.suite }}
          path: .build/tests
          include-hidden-files: true

  # The one check to require: the names of the matrix change with tests/suites.tsv.
  gate:
    if: always()
    needs: [default, suite]
    runs-on: ubuntu-24.04
    steps:
      - env:
          RESULTS: ${{ join(needs.*.result, ' ') }}
        run: test "$RESULTS" = 'success success'
