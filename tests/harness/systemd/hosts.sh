#!/usr/bin/env bash
# Usage: hosts.sh DIR NAME...
#
# Boots one host for each NAME, and removes all of them when stdin is closed, so also when the test is killed.
#
# A host has its own network, process and mount namespaces, and runs systemd, journald and sshd. Its root directory is
# DIR/NAME. Of this machine it sees only /usr, through an overlay, and the read-only directories in $SHARED, which is a
# list of SOURCE[=TARGET] separated by colons. `systemctl start reboot.target` reboots a host.
#
# Prints the first three bytes of the network's addresses. This machine is .1, and the hosts follow from .2.
set -euo pipefail
PATH=$PATH:/usr/sbin
# shellcheck source=tests/harness/systemd/base-system.sh
source "$(dirname "$0")/base-system.sh"

fail() {
  echo "error: $*" >&2
  exit 1
}

# Runs as process 1 of the host in the current directory.
boot() {
  set -eu
  hostname "$1"
  mount --bind . . && cd "$PWD"
  mount -t overlay -o lowerdir=/usr,upperdir=.usr/upper,workdir=.usr/work none usr
  # These hide this machine's own programs, units and JDKs.
  mount --bind .usr/local usr/local
  mount --bind .usr/units usr/lib/systemd/system
  mkdir -p usr/lib/jvm && mount --bind .usr/jvm usr/lib/jvm
  IFS=: read -ra shared <<<"$SHARED"
  for entry in "${shared[@]}"; do mkdir -p ".${entry#*=}" && mount --bind -o ro "${entry%=*}" ".${entry#*=}"; done
  find tmp -mindepth 1 -delete
  mount -t tmpfs -o mode=755 none run
  mount -t tmpfs -o mode=755 none dev
  cp -a /dev/{null,zero,random,urandom,tty,ptmx,fd,stdin,stdout,stderr} dev
  mkdir dev/pts && mount -t devpts none dev/pts
  # systemd must not change the settings of this machine's kernel.
  mount -t proc none proc && mount --bind -o ro proc/sys proc/sys
  cat /proc/sys/kernel/random/uuid >run/boot_id && mount --bind run/boot_id proc/sys/kernel/random/boot_id
  mount -t sysfs -o ro none sys && mount -t cgroup2 none sys/fs/cgroup
  pivot_root . . && umount --lazy .
  exec env -i container=other SYSTEMD_GENERATOR_PATH=/none /lib/systemd/systemd --unit=multi-user.target
}

# Runs the host in the current directory until its systemd exits.
run_host() (
  mkdir "$cgroup/$name" && echo $BASHPID >"$cgroup/$name/cgroup.procs" &&
    exec nsenter --net="/run/netns/$bridge-$name" unshare --cgroup --ipc --mount --pid --uts --kill-child \
      bash -c "$(declare -f boot); boot $name"
)

start_host() {
  ip netns add "$bridge-$name"
  ip link add "$bridge-$number" master "$bridge" up type veth peer name eth0 netns "$bridge-$name"
  printf '%s\n' "address add $address/24 dev eth0" 'link set eth0 up' 'link set lo up' | ip -n "$bridge-$name" -batch -
  mkdir -p "$cgroup/supervisors"
  (
    echo $BASHPID >"$cgroup/supervisors/cgroup.procs"
    while run_host; do find "$cgroup/$name" -type d -delete; done
  ) </dev/null >var/log/boot.log 2>&1 &
  disown
}

remove_hosts() {
  set +e
  if [ -d "$cgroup" ]; then
    echo 1 >"$cgroup/cgroup.kill"
    while grep -q 'populated 1' "$cgroup/cgroup.events"; do sleep 0.1; done
    find "$cgroup" -type d -delete
  fi
  # A namespace is destroyed in the background, so its link is deleted first, to free the name.
  for link in $(ip -brief link show master "$bridge" | cut -d@ -f1); do ip link delete "$link"; done
  for namespace in "/run/netns/$bridge"-*; do [ ! -e "$namespace" ] || ip netns delete "${namespace##*/}"; done
  ip link delete "$bridge"
}

[ "$(id -u)" = 0 ] || fail "creating namespaces requires root"
for tool in ip:iproute2 sshd:openssh-server sudo:sudo systemctl:systemd; do
  command -v "${tool%:*}" >/dev/null || fail "${tool%:*} is not installed; run \`apt-get install ${tool#*:}\`"
done
cgroups=$(findmnt --types cgroup2 --first-only --noheadings --output TARGET) || fail "cgroup2 is not mounted"

# The bridge's name reserves a network in 198.18.0.0/15, the range for tests (RFC 2544).
index=0
until ip link add "kraftbr$index" up type bridge 2>/dev/null; do
  [ $((++index)) -lt 16 ] || fail "cannot create a network bridge"
done
bridge=kraftbr$index network=198.18.$index cgroup=$cgroups/kraftbr$index
trap remove_hosts EXIT
ip address add "$network.1/24" dev "$bridge"

jdk=$(java -XshowSettings:properties -version 2>&1 | sed -n 's/^ *java.home = //p')
java_home=/usr/lib/jvm/${jdk##*/}
export SHARED=$jdk=$java_home${SHARED:+:$SHARED}

umask 022
cd "$1"
ssh-keygen -q -t ed25519 -N '' -f id
number=1
for name in "${@:2}"; do echo "$network.$((++number)) $name"; done >addresses
number=1
for name in "${@:2}"; do
  address=$network.$((++number))
  mkdir "$name"
  cd "$name"
  install_host
  start_host
  cd ..
done
echo "$network"
cat >/dev/null
