# This workflow has not been run yet. `npm run test:interop -- workflow` checks it with actionlint.
name: CI

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  test:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: checks
            script: .ci/run
          - name: electron
            # Tests the installed package. Electron runs as an unprivileged user, so the display must accept other users (-ac).
            script: |
              bash test/setup/debian.sh xvfb xauth
              npm ci
              node node_modules/electron/install.js
              npm run package:console -- deb
              apt-get install --yes ./dist/desktop/submarine-console_*.deb
              export SUBMARINE_TEST_APP=/usr/bin/submarine-console
              xvfb-run --server-args '-ac -screen 0 1440x900x24' npm run smoke:electron -- --required
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: sudo modprobe --all br_netfilter overlay loop fuse
      - name: Allow the user namespaces of Chromium's sandbox
        run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
      # The tests need root on Debian, and start their own Docker Engines. These need the host's cgroups, new loop
      # devices, and temporary directories that are not on overlayfs.
      - name: Run on Debian
        env:
          SCRIPT: ${{ matrix.script }}
        run: |
          docker run --rm --init --privileged --cgroupns host --env CI=true \
            --volume /dev:/dev --volume /tmp --volume /var/tmp \
            --volume "$(command -v micromamba):/usr/local/bin/micromamba:ro" \
            --volume "$PWD:/checkout:ro" \
            node:24-bookworm bash -ec "cp -R /checkout /src; cd /src; $SCRIPT"

  # Each run signs with a new key and discards it, so these packages are for testing, not for releases.
  agent:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: ^24.21.0
          cache: npm
      - run: npm ci
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: npm run package:agent
      - uses: actions/upload-artifact@v6
        with:
          name: agent
          path: dist/submarine-*
          if-no-files-found: error
          retention-days: 7

  installers:
    needs: agent
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, arch: x64, targets: deb AppImage }
          - { os: macos-latest, arch: arm64, targets: dmg }
          - { os: macos-latest, arch: x64, targets: dmg }
          - { os: windows-latest, arch: x64, targets: nsis }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: ^24.21.0
          cache: npm
      - run: npm ci
      - uses: actions/download-artifact@v7
        with:
          name: agent
          path: dist/agent
      - run: npm run package:console -- ${{ matrix.targets }} --arch ${{ matrix.arch }} --agents dist/agent
      - uses: actions/upload-artifact@v6
        with:
          name: console-${{ runner.os }}-${{ matrix.arch }}
          path: dist/desktop/submarine-console_*
          if-no-files-found: error
          retention-days: 7
