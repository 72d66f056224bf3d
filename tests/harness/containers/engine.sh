# Part of `host`: the namespaces, and the Docker engine in them.

readonly NODE_IP=10.88.0.1 COREDNS_VERSION=1.8.4
# The path of $state inside the host. It is short, because the path of a socket is limited.
readonly INNER_STATE=/var/lib/host

# Prints the id of the host's first process. Fails if it is gone.
init_pid() {
  local parent
  parent=$(cat "$state/unshare.pid") && grep -qsaF -- "$state" "/proc/$parent/cmdline" && pgrep -P "$parent"
}

join_cgroups() {
  local cgroup
  while read -r cgroup; do echo $BASHPID >"$cgroup/cgroup.procs"; done <"$state/cgroups"
}

# Replaces this process with a command inside the host. Variables that name another engine or a proxy stay outside.
enter() {
  local init name variables=()
  init=$(init_pid) || fail "no host runs in $HOST_DIR: run \`host up SCENARIO\`"
  for name in HOST_DIR TERM "${!KRAFT_BRIDGE_@}" "${!RUST_@}"; do variables+=("$name=${!name-}"); done
  join_cgroups
  exec nsenter -t "$init" -n -m -p -u -i -C \
    env -i "${variables[@]}" HOME="$state/home" PATH="$state/bin:/usr/sbin:/usr/bin:$PATH" "$@"
}

# Creates cgroups below the caller's, so that the caller's limits also apply to every container.
create_cgroups() {
  local name path cgroup file
  while IFS=: read -r _ name path; do
    name=${name#name=}
    cgroup=/sys/fs/cgroup/${name:-unified}${path%/}/container-host-$$
    mkdir "$cgroup"
    echo "$cgroup" >>"$state/cgroups"
    [[ $name != cpuset ]] || for file in cpuset.{cpus,mems}; do cat "$cgroup/../$file" >"$cgroup/$file"; done
    # The default would weigh the whole host like one thread.
    [[ ! -e $cgroup/cpu.shares ]] || echo 4096 >"$cgroup/cpu.shares"
  done </proc/self/cgroup
}

start_host() {
  [[ $EUID = 0 && -d /sys/fs/cgroup/memory ]] ||
    fail "a disposable host needs root and cgroup v1: set KRAFT_BRIDGE_TEST_DOCKER_HOST instead, as $here/host describes"
  [[ ! $HOST_DIR =~ ^/(etc|opt|run|usr|var)(/|$) ]] ||
    fail "the host mounts over /${BASH_REMATCH[1]}, which contains $HOST_DIR: move HOST_DIR, or Cargo's target directory"
  need ip iproute2
  need pgrep procps
  local packages compose name
  packages=$(cached docker debian)
  compose=$(cached docker-compose 5.5.1)
  mkdir -p "$state"/{bin,home/.docker/cli-plugins}
  ln -s "$compose/docker-compose" "$state/home/.docker/cli-plugins/"
  for name in ip{,6}tables{,-save,-restore}; do ln -s /usr/sbin/xtables-nft-multi "$state/bin/$name"; done
  create_cgroups
  (
    join_cgroups
    exec setsid unshare --net --mount --pid --uts --ipc --cgroup --kill-child --mount-proc --propagation private \
      "$here/host" call init "$packages" "$state/ready"
  ) &>"$logs/init.log" &
  echo $! >"$state/unshare.pid"
  await test -e "$state/ready" -o ! -e "/proc/$!"
  [[ -e $state/ready ]] || fail "cannot create the namespaces: $(<"$logs/init.log")"
  run "$here/host" call start_docker
  is_kubernetes || run "$here/host" call start_dns "$(cached coredns $COREDNS_VERSION)"
}

# Keeps writes to the system's directories private, and adds the unpacked packages.
isolate_files() {
  local name lower overlay
  for name in etc var opt usr; do
    lower=/$name overlay=$state/overlay/$name
    [[ $name != usr ]] || lower=/usr:$1
    mkdir -p "$overlay"/{upper,work}
    mount -t overlay overlay -o "lowerdir=$lower,upperdir=$overlay/upper,workdir=$overlay/work" "/$name"
  done
  mount -t tmpfs tmpfs /run
  mount --mkdir --bind "$state" $INNER_STATE
}

isolate_kernel() {
  local name path setting
  umount -R /sys
  mount -t sysfs sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  while IFS=: read -r _ name _; do
    [[ ! $name ]] || mount --mkdir -t cgroup -o "${name/#name=/none,name=}" cgroup "/sys/fs/cgroup/${name#name=}"
  done </proc/self/cgroup
  # dockerd and the kubelet would otherwise change settings of the whole machine, such as kernel.panic.
  for path in /proc/sys/{kernel,vm,fs} /sys/module /sys/kernel; do mount --bind -o ro "$path" "$path"; done
  # The kubelet requires these values. It reads them from private files, and the kernel keeps its own.
  for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
    path=$(mktemp -p /run)
    echo "${setting#*=}" >"$path"
    mount --bind "$path" "/proc/sys/${setting%=*}"
  done
}

# The first process of the host. When it ends, the kernel kills all others.
init() { # packages, file to create when ready
  [[ $$ = 1 ]] || fail "init must run in new namespaces"
  isolate_files "$1"
  isolate_kernel
  mount --make-rshared /
  hostname node
  rm -f /etc/hosts /etc/resolv.conf /etc/docker/daemon.json
  printf '127.0.0.1 localhost\n%s node\n' $NODE_IP >/etc/hosts
  echo 'nameserver 127.0.0.1' >/etc/resolv.conf
  ip link set lo up
  ip link add cni0 address 02:00:00:00:00:01 type bridge
  ip address add $NODE_IP/24 dev cni0
  ip link set cni0 up
  touch "$2"
  exec tini -- sleep 3h
}

daemon() {
  [[ $INNER_STATE -ef $state ]] || fail "$1 must run inside the host"
  setsid "$@" &>>"$logs/$1.log" </dev/null &
}

start_docker() {
  daemon dockerd --data-root $INNER_STATE/docker --pidfile $INNER_STATE/docker.pid --storage-driver overlay2 --dns $NODE_IP
  await docker version
}

# Docker forwards the lookup of a stopped container's name. Without a server, each one would take 10 seconds.
start_dns() { # directory of coredns
  printf '. {\n bind %s\n template ANY ANY {\n  rcode NXDOMAIN\n }\n}\n' $NODE_IP >"$state/Corefile"
  PATH=$1:$PATH daemon coredns -conf "$state/Corefile"
}

restart_docker() {
  local pid
  pid=$(<$INNER_STATE/docker.pid)
  kill "$pid"
  await test ! -e "/proc/$pid"
  start_docker
}

stop_host() {
  local init cgroup
  if init=$(init_pid); then
    kill -KILL "$init"
    await test ! -e "/proc/$init"
  fi
  [[ -e $state/cgroups ]] || return 0
  while read -r cgroup; do [[ ! -d $cgroup ]] || await find "$cgroup" -depth -type d -delete; done <"$state/cgroups"
}
