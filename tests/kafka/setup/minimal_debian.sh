#!/usr/bin/env bash
# Runs a scenario in a minimal Debian that has only the README's prerequisites.
#
#   minimal_debian.sh setup     `./test setup`, and a use of each tool that it installed
#   minimal_debian.sh readme    the README's two commands with empty caches: as a user who has the packages, and as root
#   minimal_debian.sh release   the README's installations of the files from `packaging/dist`, without Rust or a checkout
#
# Needs root. The mirror, proxies, CA certificates and Rust toolchain are those of this host.
set -euo pipefail
cd "$(dirname "$0")/../../.."

readonly SUITE=bookworm UV_VERSION=0.14.0
user=root home=/root

# Mounts a directory of the host in the root, read-only.
share() {
  mkdir -p "$root$2"
  mount --bind -o ro "$1" "$root$2"
}

in_root() {
  local proxies
  mapfile -t proxies < <(env | grep -iE '^(https?|no)_proxy=')
  chroot --userspec "$user:$user" "$root" env -i -C /project "${proxies[@]}" HOME="$home" \
    PATH="/rust/bin:$home/.local/bin:/usr/local/bin:/usr/sbin:/usr/bin" DEBIAN_FRONTEND=noninteractive "$@"
}

create_base() {
  local mirror
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  # Cargo needs the certificates.
  debootstrap --variant=minbase --include=ca-certificates $SUITE "$1" ${mirror:+"$mirror"}
  apt-config dump Acquire::http Acquire::https >"$1/etc/apt/apt.conf.d/host"
  echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/no-sync"
  cp -rL --parents /etc/hosts /usr/local/share/ca-certificates "$1"
  chroot "$1" env -i PATH=/usr/sbin:/usr/bin update-ca-certificates
  for file in .cargo/config.toml .m2/settings.xml; do
    [ ! -f ~/$file ] || { install -D ~/$file "$1/root/$file" && install -D ~/$file "$1/etc/skel/$file"; }
  done
  mkdir "$1/project"
}

# Runs in the root. Of all crates, only libgssapi needs more than a C compiler.
use_tools() {
  cargo new -q /probe
  grep '^libgssapi = ' Cargo.toml >>/probe/Cargo.toml
  cp Cargo.lock /probe
  jars=$(KRAFT_BRIDGE_CACHE=/probe tests/harness/install zookeeper 3.4.14)
  cd /probe
  echo 'fn main() { libgssapi::name::Name::new(b"user", None).unwrap(); }' >src/main.rs
  cargo run -q
  git grep --untracked libgssapi src
  echo 'record Probe(org.apache.zookeeper.ZooKeeper client) {}' >Probe.java
  javac -cp "$jars/*" Probe.java
  jcmd -l
  openssl req -x509 -newkey ed25519 -nodes -subj /CN=probe -keyout key.pem | keytool -printcert
  chromium-headless-shell --no-sandbox --dump-dom 'data:text/html,<script>document.write(6*7)</script>' | grep 42
  kdb5_util -r PROBE -P password create -s
  kadmin.local -r PROBE listprincs
  env kill -0 $$
}

# Creates a copy of the base system with the given packages.
create_root() {
  root=$(mktemp -d "$work/root.XXXXXX")
  cp -aT "$work/base" "$root"
  # As on any host, the root is a mount point. Kafka needs that: see findings/log-dirs-need-mount-point.sh.
  mount --bind "$root" "$root"
  mount -t proc proc "$root/proc"
  in_root apt-get update -q
  in_root apt-get install -yq --no-install-recommends "$@"
}

# Also adds Rust, a C compiler and the sources.
create_build_root() {
  create_root gcc libc6-dev "$@"
  share "$(rustc --print sysroot)" /rust
  git ls-files -z | xargs -0 cp -d --preserve=timestamps --parents -t "$root/project"
}

setup_with() {
  create_build_root "$@"
  share "${KRAFT_BRIDGE_CACHE:-$HOME/.cache/kraft-bridge}" /root/.cache/kraft-bridge
  in_root ./test setup
  in_root bash -euxo pipefail -c "$(declare -f use_tools); use_tools"
  # A second run has nothing to install.
  in_root ./test setup | diff /dev/null -
}

setup() {
  # Its file name resembles that of libclang.
  setup_with libclang-cpp14
  setup_with
}

run_readme() {
  local first
  first=$(grep -m 1 '^cargo run ' README.md)
  in_root "$@" bash -ec "$first; $first; ./test"
}

readme() {
  create_build_root curl git openjdk-17-jdk-headless
  in_root useradd --create-home developer
  in_root chown -R developer /project
  user=developer home=/home/developer run_readme

  # Root installs the packages and the servers itself, and reuses only the build.
  local built=$root
  create_build_root
  mv "$built/project/target" "$root/project"
  mv "$built/home/developer" "$root/home"
  run_readme CARGO_HOME=/home/developer/.cargo
}

# Runs in the root. $1 is the installed copy of the documents.
use_installation() {
  if command -v cargo || command -v cc; then return 1; fi
  cd "$1"
  bash -ec "$(sed -n 's/^cargo run --/kraft-bridge/p' README.md)" | grep '^ok: wrote and verified'
  kraft-bridge explain cidr-acl | grep fix:
  # Each file that a message or a link refers to.
  grep -aoE 'docs/[a-z/-]+\.md' "$(command -v kraft-bridge)" | sort -u | xargs stat -c %n
  grep -roE --include '*.md' '\]\([^):#]+[)#]' README.md MIGRATION.md docs | sed -E 's/[^/]*:\]\((.*).$/\1/' |
    sort -u | xargs stat -c %n
}

# Runs the README's commands that start with the pattern $1, and uses the installation, whose documents are in $2.
install_with() {
  cp target/archives/kraft[-_]bridge-* "$root/project"
  in_root bash -ec "sha256sum --check *.sha256; $(grep -E "^($1) " README.md)"
  in_root bash -euxo pipefail -c "$(declare -f use_installation); use_installation $2"
  tar -xzOf target/archives/*.tar.gz --wildcards '*/kraft-bridge' | in_root sh -c 'cmp - "$(command -v kraft-bridge)"'
}

release() {
  compgen -G 'target/archives/*.whl' || { echo "error: there is no wheel; run packaging/dist" >&2 && exit 1; }
  create_root sudo
  install_with 'tar|sudo install' 'kraft-bridge-*/'
  create_root pipx
  install_with pipx "$home/.local/pipx/venvs/kraft-bridge/share/doc/kraft-bridge"
  create_root python3
  python3 -m pip install -q --no-deps --target "$work/uv" uv==$UV_VERSION
  cp "$work/uv/bin/uv" "$root/usr/local/bin"
  install_with uv "$home/.local/share/uv/tools/kraft-bridge/share/doc/kraft-bridge"
}

if [ $# = 1 ]; then
  work=$(mktemp -d /var/tmp/kraft-bridge-debian.XXXXXX)
  trap 'rm -rf --one-file-system "$work"' EXIT
  # The mounts, and any service that a package starts, end with the namespaces.
  unshare --mount --pid --mount-proc --kill-child tests/kafka/setup/minimal_debian.sh "$1" "$work"
else
  work=$2
  create_base "$work/base"
  "$1"
fi
