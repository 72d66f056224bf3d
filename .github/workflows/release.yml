# Pushing a tag vX.Y.Z publishes archives and wheels, with checksums and attestations, and a container image, all for
# x86-64 and arm64. The tag must match Cargo.toml.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  archive:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - run: packaging/dist
      - name: Check that the tag matches the version
        run: ls target/archives/kraft-bridge-"${GITHUB_REF_NAME#v}"-*.tar.gz
      - name: Install the archive and the wheel in a minimal Debian
        run: |
          sudo apt-get update -q && sudo apt-get install -yq debootstrap debian-archive-keyring
          sudo tests/kafka/setup/minimal_debian.sh release
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: target/archives

  # The Kerberos build links to the system's library, so it is built on the oldest distribution that it supports.
  kerberos-archive:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    container: docker.io/library/almalinux:8
    timeout-minutes: 60
    steps:
      - run: dnf install -y binutils clang-devel findutils gcc git krb5-devel pkgconf-pkg-config tar
      - uses: actions/checkout@v5
      - run: |
          curl --proto '=https' -sSf https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - run: rustup toolchain install
      - run: KRAFT_BRIDGE_COMMIT=$(echo "$GITHUB_SHA" | cut -c -12) packaging/dist --kerberos
      - uses: actions/upload-artifact@v4
        with:
          name: kerberos-${{ matrix.runner }}
          path: target/archives/kerberos

  image:
    needs: [test, archive, kerberos-archive]
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    permissions:
      contents: read
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
      - name: Build and push the image
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}-$(uname -m)"
          docker build --build-arg KRAFT_BRIDGE_COMMIT="${GITHUB_SHA::12}" --file packaging/Containerfile --tag "$image" .
          docker run --rm "$image" --version
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$image"

  publish:
    needs: image
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: sha256sum --check ./*.sha256
      - uses: actions/attest-build-provenance@v3
        with:
          subject-path: |
            *.tar.gz
            *.whl
      - name: Combine the images under one tag
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$image" "$image-x86_64" "$image-aarch64"
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes ./*.tar.gz ./*.whl ./*.sha256
