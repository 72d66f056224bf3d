#!/usr/bin/env bash
# Usage: hosts.sh DIR NAME...
#
# Boots one host for each NAME, and removes all of them when stdin is closed, so also when the test is killed.
#
# A host has its own network, process and mount namespaces, and runs systemd and sshd. Its root directory is DIR/NAME.
# Of this machine it sees only /usr and the directories in $SHARED (separated by colons), all read-only.
#
# Prints the first three bytes of the network's addresses. This machine is .1, and the hosts follow from .2.
set -euo pipefail
PATH=$PATH:/usr/sbin

fail() {
  echo "error: $*" >&2
  exit 1
}

# Writes the files of the host in the current directory.
install_host() {
  mkdir -p dev etc/{kafka,ssh,systemd/system/service.d} local/bin proc root run sys tmp usr var/{lib,log,tmp}
  chmod 1777 tmp var/tmp
  find /bin /lib* /sbin -maxdepth 0 -type l -exec cp -a {} . \;
  cp -a /etc/{alternatives,java-*,ld.so.cache,python3*} etc
  printf '%s\n' 'root:*:0:0::/root:/bin/sh' 'sshd:*:100:100::/run/sshd:/bin/false' 'kafka:*:900:900::/:/bin/false' >etc/passwd
  printf '%s\n' root:x:0: sshd:x:100: kafka:x:900: >etc/group
  printf '%s\n' '127.0.0.1 localhost' "$address $name" >etc/hosts
  install -d -o 900 -g 900 var/lib/kafka

  ssh-keygen -q -t ed25519 -N '' -f etc/ssh/ssh_host_ed25519_key
  echo "$address $(cat etc/ssh/ssh_host_ed25519_key.pub)" >>../known_hosts
  cp ../id.pub etc/ssh/authorized_keys
  printf '%s\n' 'AuthorizedKeysFile /etc/ssh/authorized_keys' 'Subsystem sftp internal-sftp' >etc/ssh/sshd_config

  local units=etc/systemd/system
  for target in sysinit basic network-online; do echo '[Unit]' >$units/$target.target; done
  printf '%s\n' '[Unit]' Wants=sshd.service >$units/multi-user.target
  printf '%s\n' '[Service]' RuntimeDirectory=sshd 'ExecStart=/usr/sbin/sshd -D -e' >$units/sshd.service
  printf '%s\n' '[Service]' 'StandardOutput=append:/var/log/%N.log' >$units/service.d/log.conf
}

# Runs as process 1 of the host in the current directory.
boot() {
  set -eu
  hostname "$1"
  mount --bind . . && cd "$PWD"
  IFS=: read -ra shared <<<"/usr${SHARED:+:$SHARED}"
  for directory in "${shared[@]}"; do mkdir -p ".$directory" && mount --bind -o ro "$directory" ".$directory"; done
  mount --bind local usr/local
  mount -t tmpfs -o mode=755 none run
  mount -t tmpfs -o mode=755 none dev
  cp -a /dev/{null,zero,random,urandom,tty,ptmx,fd} dev
  mkdir dev/pts && mount -t devpts none dev/pts
  # systemd must not change the settings of this machine's kernel.
  mount -t proc none proc && mount --bind -o ro proc/sys proc/sys
  mount -t sysfs -o ro none sys && mount -t cgroup2 none sys/fs/cgroup
  pivot_root . . && umount --lazy .
  # None of the distribution's units and generators run.
  exec env -i container=other SYSTEMD_UNIT_PATH=/etc/systemd/system SYSTEMD_GENERATOR_PATH=/none \
    /lib/systemd/systemd --unit=multi-user.target
}

start_host() {
  ip netns add "$bridge-$name"
  ip link add "$bridge-$number" master "$bridge" up type veth peer name eth0 netns "$bridge-$name"
  printf '%s\n' "address add $address/24 dev eth0" 'link set eth0 up' 'link set lo up' | ip -n "$bridge-$name" -batch -
  mkdir -p "$cgroup/$name"
  (
    echo $BASHPID >"$cgroup/$name/cgroup.procs"
    exec nsenter --net="/run/netns/$bridge-$name" unshare --cgroup --ipc --mount --pid --uts --kill-child \
      bash -c "$(declare -f boot); boot $name"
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
for tool in ip:iproute2 sshd:openssh-server systemctl:systemd; do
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

umask 022
cd "$1"
ssh-keygen -q -t ed25519 -N '' -f id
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
