name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  world:
    uses: ./.github/workflows/make.yml
    with:
      targets: check-world

  # Compiles every source separately, which finds missing includes.
  includes:
    uses: ./.github/workflows/make.yml
    with:
      targets: DEV=1 check-unit

  install:
    uses: ./.github/workflows/make.yml
    with:
      debian: 13
      targets: all install installcheck uninstall
