#!/usr/bin/env bash
# Runs a scenario in a minimal Debian that has only the README's prerequisites.
#
#   minimal_debian.sh setup            `./test setup`, and a use of each tool that it installed
#   minimal_debian.sh readme_as_root   the README's two commands, with empty caches
#   minimal_debian.sh readme_as_user   the same, for a user who has a JDK but is not root
#
# Needs root. The mirror, proxies, CA certificates and Rust toolchain are those of this host.
set -euo pipefail
cd "$(dirname "$0")/../../.."

readonly SUITE=bookworm
user=root home=/root

# Mounts a directory of the host in the root, read-only.
share() {
  mkdir -p "$root$2"
  mount --bind -o ro "$1" "$root$2"
}

in_root() {
  local proxies
  mapfile -t proxies < <(env | grep -iE '^(https?|no)_proxy=')
  chroot --userspec "$user:$user" "$root" env -i -C /checkout "${proxies[@]}" HOME="$home" PATH=/rust/bin:/usr/sbin:/usr/bin \
    DEBIAN_FRONTEND=noninteractive "$@"
}

create_base() {
  local mirror
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  # rustup needs the certificates.
  debootstrap --variant=minbase --include=gcc,libc6-dev,ca-certificates $SUITE "$1" ${mirror:+"$mirror"}
  apt-config dump Acquire::http Acquire::https >"$1/etc/apt/apt.conf.d/host"
  echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/no-sync"
  cp -rL --parents /etc/hosts /usr/local/share/ca-certificates "$1"
  chroot "$1" env -i PATH=/usr/sbin:/usr/bin update-ca-certificates
  for file in .cargo/config.toml .m2/settings.xml; do
    [ ! -f ~/$file ] || { install -D ~/$file "$1/root/$file" && install -D ~/$file "$1/etc/skel/$file"; }
  done
  mkdir "$1/checkout"
  git ls-files -z | xargs -0 cp -d --parents -t "$1/checkout"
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
  root=$work/root-$#
  cp -a "$work/base" "$root"
  mount -t proc proc "$root/proc"
  share "$(rustc --print sysroot)" /rust
  in_root apt-get update -q
  in_root apt-get install -yq --no-install-recommends "$@"
}

setup_with() {
  create_root "$@"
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
  in_root bash -ec "$first; $first; ./test"
}

readme_as_root() {
  create_root
  run_readme
}

readme_as_user() {
  create_root curl openjdk-17-jdk-headless
  in_root useradd --create-home developer
  in_root chown -R developer /checkout
  user=developer home=/home/developer run_readme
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
