name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        targets:
          - check-extended  # includes test/t/clients/once_versions, which tries the clients with today's runtimes and drivers
          - check-extended QL3_STRESS=full TESTS='release_fleets release_catalogs presets_upgrade silent_deaths' QL3_SAMPLE=all
          - check-lint
          - check-matrix check-model
          - check-cassert
          - check-portable check-sanitize
    uses: ./.github/workflows/make.yml
    with:
      targets: ${{ matrix.targets }}
      minutes: 300
