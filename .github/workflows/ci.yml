name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  linux:
    if: github.event_name == 'push' || github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The suites run as root, and install kcat, Chromium and qemu by Debian's package names.
    container: &debian
      image: node:26-bookworm
      # Some tests mount file systems on loop devices and make network namespaces.
      # --init reaps the children of the nodes that tests kill.
      options: --privileged --init
    steps:
      - &packages
        name: Install what the suites expect
        run: |
          apt-get update -q
          apt-get install -y -q --no-install-recommends iproute2 nftables procps
      - &checkout
        uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # npm cannot always clone a shallow checkout, and test:package installs from this one.
          fetch-depth: 0
      - &go
        uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version-file: test/clients/franz-go/go.mod
          cache: false
      - &micromamba
        uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - &languages
        name: Install Java, Maven, Python and GCC, which are too old in Debian
        run: |
          conda=$RUNNER_TEMP/conda bin=$RUNNER_TEMP/bin maven=3.10.3
          micromamba create -y -q -p "$conda" --override-channels -c conda-forge \
            openjdk=25 maven "python=$(cat .python-version)" gxx_impl_linux-64=16
          mkdir "$bin"
          export JAVA_HOME="$conda/lib/jvm"
          # conda-forge's Maven is too old as well, and only fetches the right one.
          cd "$RUNNER_TEMP"
          "$conda/bin/mvn" -q -B dependency:unpack -DoutputDirectory="$RUNNER_TEMP" \
            -Dartifact="org.apache.maven:apache-maven:$maven:tar.gz:bin"
          ln -s "$conda/bin/python3" "$RUNNER_TEMP/apache-maven-$maven/bin/mvn" "$bin"
          # The compilers take Debian's headers and libraries.
          libraries=/usr/lib/x86_64-linux-gnu
          flags="--sysroot=/ -idirafter /usr/include/x86_64-linux-gnu -B$libraries -Wl,-rpath-link,$libraries"
          for name in gcc g++; do
            printf '#!/bin/sh\nexec %s %s "$@"\n' "$conda/bin/x86_64-conda-linux-gnu-$name" "$flags" > "$bin/$name"
            chmod +x "$bin/$name"
          done
          echo "JAVA_HOME=$JAVA_HOME" >> "$GITHUB_ENV"
          printf '%s\n' "$JAVA_HOME/bin" "$bin" >> "$GITHUB_PATH"
      - &owner
        name: Give the checkout to root, or git refuses to read it
        run: chown -R root:root .
      - run: .ci/run

  # "Re-run failed jobs" repeats only the shards that have failed.
  long:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        # Those of test/harness/runner/shards.ts.
        shard:
          - seeds-1
          - seeds-2
          - seeds-3
          - mutations
          - shop-1
          - shop-2
          - soak-libraries
          - soak-cluster
          - soak-volumes
          - soak
          - apache-mixed
          - apache-streams
          - apache
          - clients
          - upgrades
          - kubelet
          - testcontainers
          - guest
          - deploy
          - platforms
          - package
          - docs-console
          - backup-queue
          - nodes
          - modules
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container: *debian
    steps:
      - *packages
      - *checkout
      - *go
      - *micromamba
      - *languages
      - *owner
      - run: npm ci
      - run: npm run test:long -- --shard ${{ matrix.shard }}

  smoke:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: ^26.14.0
      - run: npm ci
      - run: npm run test:smoke
