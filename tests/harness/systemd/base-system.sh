# The files of a host without Kafka. hosts.sh sources this file, and sets $name, $address and $java_home.
# shellcheck shell=bash disable=SC2154

# Writes the files of the host in the current directory.
install_host() {
  mkdir -p dev etc/{default,pam.d,ssh,sudoers.d,systemd/system} home opt proc root run sys tmp usr \
    var/{lib,log/journal,tmp} .usr/{jvm,local/bin,units,upper,work}
  chmod 1777 tmp var/tmp
  find /bin /lib* /sbin -maxdepth 0 -type l -exec cp -a {} . \;
  cp -a /etc/{alternatives,java-*,ld.so.cache,os-release,python3*} etc
  ln -sf "$java_home/bin/java" etc/alternatives/java
  ln -s ../proc/self/mounts etc/mtab
  ln -s ../run var/run
  tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
  echo "$name" >etc/hostname
  echo '127.0.0.1 localhost' | cat - ../addresses >etc/hosts
  printf '%s: files\n' passwd group shadow hosts >etc/nsswitch.conf
  install_accounts
  install_targets
  install_journald
  install_sshd
}

write() { # file, lines
  printf '%s\n' "${@:2}" >"$1"
}

unit() { # name, lines
  write ".usr/units/$1" '[Unit]' "${@:2}"
}

install_accounts() {
  write etc/passwd 'root:*:0:0::/root:/bin/sh' 'sshd:*:100:100::/run/sshd:/bin/false' \
    'admin:*:1000:1000::/home/admin:/bin/bash'
  write etc/group root:x:0: sshd:x:100: admin:x:1000:
  write etc/login.defs 'USERGROUPS_ENAB yes'
  install -d -m 700 -o 1000 -g 1000 home/admin
  write etc/pam.d/other {auth,account,password,session}' required pam_permit.so'
  write etc/sudoers 'Defaults env_reset, use_pty' 'Defaults secure_path=/usr/local/bin:/usr/sbin:/usr/bin' \
    'root ALL=(ALL:ALL) ALL' '@includedir /etc/sudoers.d'
  write etc/sudoers.d/admin 'admin ALL=(ALL:ALL) NOPASSWD: ALL'
  chmod 440 etc/sudoers etc/sudoers.d/admin
}

install_targets() {
  for target in basic network network-online remote-fs; do unit $target.target; done
  unit sysinit.target {Wants,After}=systemd-journald.service
  unit multi-user.target Wants=sshd.service
  unit shutdown.target DefaultDependencies=no
  unit reboot.target DefaultDependencies=no {Requires,After}=exit.service
  unit exit.service DefaultDependencies=no {Requires,After}=shutdown.target SuccessAction=exit-force
}

install_journald() {
  local run=/run/systemd/journal
  # The kernel's log and audit settings belong to this machine.
  write etc/systemd/journald.conf '[Journal]' Storage=persistent ReadKMsg=no Audit=
  unit systemd-journald.socket DefaultDependencies=no \
    '[Socket]' ListenStream=$run/stdout ListenDatagram=$run/socket PassCredentials=yes
  # journald writes to /var only once the file `flushed` exists.
  unit systemd-journald.service DefaultDependencies=no {Requires,After}=systemd-journald.socket \
    '[Service]' Type=notify StandardOutput=null 'CapabilityBoundingSet=~CAP_AUDIT_READ CAP_AUDIT_CONTROL' \
    FileDescriptorStoreMax=128 "ExecStartPre=touch $run/flushed" ExecStart=/lib/systemd/systemd-journald
}

install_sshd() {
  ssh-keygen -q -t ed25519 -N '' -C '' -f etc/ssh/ssh_host_ed25519_key
  echo "$address $(cat etc/ssh/ssh_host_ed25519_key.pub)" >>../known_hosts
  cp ../id.pub etc/ssh/authorized_keys
  write etc/ssh/sshd_config 'AuthorizedKeysFile /etc/ssh/authorized_keys' 'Subsystem sftp internal-sftp'
  # As in the distributions, sessions outlive the service.
  unit sshd.service '[Service]' RuntimeDirectory=sshd KillMode=process 'ExecStart=/usr/sbin/sshd -D -e'
}
