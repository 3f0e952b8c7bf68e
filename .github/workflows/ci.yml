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
  SPM_STRICT: '1'

jobs:
  # As an ordinary user, with nothing but the SDK.
  default:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    outputs:
      runs: ${{ steps.plan.outputs.runs }}
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@67a3573c9a986a3f9c594539f4ab511d57bb3ce9 # v4.3.1
        with:
          dotnet-version: 10.0.x
      - run: dotnet test -c Release
      # Every suite on Debian 12, and some tests also with the QEMU and libvirt of Debian 13. The soak runs at night and by hand.
      - id: plan
        run: |
          {
            ./spm test --all --list | grep -vx default | sed 's/^/12 /'
            printf '13 %s\n' guests EndReasonTests
            if [[ $GITHUB_EVENT_NAME == schedule || $GITHUB_EVENT_NAME == workflow_dispatch ]]; then
              grep -v '^#' tests/soak.tsv | cut -f 1 | sort -u | sed 's/^/12 soak --part /'
            fi
          } | jq -Rnr '"runs=" + ([inputs | {debian: .[:2], tests: .[3:]}] | tojson)' >>"$GITHUB_OUTPUT"

  suite:
    needs: default
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ startsWith(matrix.tests, 'soak') && 150 || 45 }}
    container:
      image: debian:${{ matrix.debian }}
      options: --privileged --init --volume /dev:/dev
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.default.outputs.runs) }}
    env:
      TESTS: ${{ matrix.tests }}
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
      - run: echo "$TESTS" | xargs ./spm test
      - if: always()
        uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: ${{ matrix.tests }} on Debian ${{ matrix.debian }}
          path: .build/tests
          include-hidden-files: true

  # An advisory is news about a dependency and no fault of a change, so it fails only this job.
  audit:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@67a3573c9a986a3f9c594539f4ab511d57bb3ce9 # v4.3.1
        with:
          dotnet-version: 10.0.x
      - run: env -u SPM_STRICT dotnet restore --force -warnaserror

  # The one check to require: the names of the matrix change with tests/suites.tsv.
  gate:
    if: always()
    needs: [default, suite]
    runs-on: ubuntu-24.04
    steps:
      - env:
          RESULTS: ${{ join(needs.*.result, ' ') }}
        run: test "$RESULTS" = 'success success'
