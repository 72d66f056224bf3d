#!/usr/bin/env bash
# Usage: layout.sh confluent|role|puppet|tutorial|zookeeper VERSION
#
# Installs the old Kafka on a test host, and starts nothing. src/systemd/layout.rs describes the layouts, and
# src/systemd/setup.rs stages the input files in the current directory.
set -euo pipefail

layout=$1 version=$2
user=kafka group=kafka units=/etc/systemd/system prefix=''

unpack() { # directory
  mkdir -p "$1"
  tar -xzf kafka.tgz --strip-components 1 -C "$1"
  config=$1/config zookeeper_script=$1/bin/zookeeper-server-start.sh
}

unpack_behind_link() { # directory
  useradd --system --shell /usr/sbin/nologin $user
  mkdir "$1"
  ln -s "$1" /opt/kafka
  unpack /opt/kafka
  chown -R $user: "$1"
}

create_directories() {
  install -d -m 750 -o $user -g $group "$@"
}

install_secret() { # source, target
  install -D -m 640 -o $user -g $group "$@"
}

install_exporter() {
  install -D -m 644 agent.jar /opt/prometheus/jmx_prometheus_javaagent.jar
  install -m 644 exporter-rules.yml /opt/prometheus/kafka.yml
}

layout_confluent() {
  user=cp-kafka group=confluent units=/usr/lib/systemd/system prefix=confluent-
  groupadd --system $group
  useradd --system --gid $group --shell /usr/sbin/nologin $user
  unpack release
  for script in release/bin/*; do install "$script" "/usr/bin/$(basename "$script" .sh)"; done
  install -D -m 644 -t /usr/share/java/kafka release/libs/*
  install -D -m 644 -t /etc/kafka release/config/*
  install -D -m 644 units/confluent-override.conf /etc/systemd/system/confluent-kafka.service.d/override.conf
  config=/etc/kafka zookeeper_script=/usr/bin/zookeeper-server-start
  create_directories /var/log/kafka
  install_exporter
}

layout_role() {
  unpack_behind_link "/opt/kafka_2.13-$version"
  create_directories /etc/kafka /var/log/kafka
  ln -s "$config"/{jaas.conf,log4j.properties,server.properties} /etc/kafka
  install_exporter
}

layout_puppet() {
  unpack_behind_link "/opt/kafka-2.13-$version"
  create_directories /var/log/kafka
  ln -sf /usr/lib/jvm/java-8-openjdk/bin/java /etc/alternatives/java
}

layout_tutorial() {
  useradd $user
  create_directories /home/kafka
  unpack /home/kafka/kafka
  chown -R $user: /home/kafka
}

layout_zookeeper() {
  user=zookeeper group=zookeeper
  useradd --system --shell /usr/sbin/nologin $user
  unpack /opt/zookeeper
}

install_broker() {
  create_directories /var/lib/kafka
  install_secret server.properties "$config/server.properties"
  install_secret <(sed -n '/^Client/,/^}/p' jaas.conf) "$config/jaas.conf"
  for store in *.jks; do install_secret "$store" "/etc/ssl/kafka/$store"; done
  install -m 644 "units/$layout.service" "$units/${prefix}kafka.service"
}

install_zookeeper() {
  create_directories /var/{lib,log}/zookeeper
  install -m 644 myid /var/lib/zookeeper
  install -m 644 zookeeper.properties "$config"
  install_secret <(sed -n '/^Server/,/^}/p' jaas.conf) "$config/zookeeper-server-jaas.conf"
  sed "s|@USER@|$user|; s|@CONFIG@|$config|; s|@SCRIPT@|$zookeeper_script|" units/zookeeper.service \
    >"$units/${prefix}zookeeper.service"
}

"layout_$layout"
[ ! -e server.properties ] || install_broker
[ ! -e zookeeper.properties ] || install_zookeeper
