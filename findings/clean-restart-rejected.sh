#!/usr/bin/env bash
# Apache Kafka 4.4.0: after a controlled shutdown, the controller rejects the restarted broker until its old session expires.
#
# The response is DUPLICATE_BROKER_REGISTRATION, although the old process has exited. broker.session.timeout.ms is
# therefore the minimum duration of a restart, and the broker exits with an error if its
# initial.broker.registration.timeout.ms is shorter. Control: Kafka 3.9.2 accepts the first registration.
#
# Output seen, with a session timeout of 40 seconds:
#   3.9.2: accepted at once; starts with a registration timeout of 10 seconds
#   4.4.0: rejected until the session expired; exits with a registration timeout of 10 seconds
#
# Exits 0 while Kafka behaves as described. Needs JDK 17 or later, Maven and Python 3.
set -euo pipefail

readonly SESSION_SECONDS=40

fail() { echo "FAILED: $*" >&2; exit 1; }
for tool in java mvn python3; do
  command -v "$tool" >/dev/null || fail "$tool is missing: apt-get install openjdk-17-jdk-headless maven python3"
done

work=$(mktemp -d)
trap 'jobs -pr | xargs -r kill -KILL; wait 2>/dev/null; rm -rf "$work"' EXIT

cat >"$work/log4j.properties" <<'PROPERTIES'
log4j.rootLogger=INFO, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.SimpleLayout
PROPERTIES
jvm=(java -Xmx256m -XX:TieredStopAtLevel=1 "-Dlog4j.configuration=file:$work/log4j.properties" -cp 'libs/*')

install_kafka() {
  cat >pom.xml <<XML
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>local</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-reload4j</artifactId><version>1.7.36</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$1</version></dependency>
  </dependencies>
</project>
XML
  mvn -q -B dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=libs >&2
}

free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }

format() { # role, id, listener
  printf '%s\n' "process.roles=$1" "node.id=$2" "listeners=$3" "log.dirs=$PWD/$1" controller.listener.names=CONTROLLER \
    "controller.quorum.voters=2@$controller" "broker.session.timeout.ms=${SESSION_SECONDS}000" \
    log.cleaner.dedupe.buffer.size=2097152 >"$1.properties"
  "${jvm[@]}" kafka.tools.StorageTool format -c "$1.properties" -t Y2xlYW4tcmVzdGFydC0wMQ >/dev/null
}

declare -A pids
# Returns 1 if the node exits instead.
start() { # role, arguments of kafka.Kafka
  rm -f "$1.log"
  "${jvm[@]}" kafka.Kafka "$1.properties" "${@:2}" >"$1.log" 2>&1 &
  pids[$1]=$!
  for _ in {1..240}; do
    ! grep -qs 'Kafka Server started' "$1.log" || return 0
    kill -0 "${pids[$1]}" 2>/dev/null || return 1
    sleep 0.5
  done
  fail "the $1 did not start: $(tail "$1.log")"
}

stop() {
  kill "${pids[$1]}"
  wait "${pids[$1]}" || true
}

expect() { # version, result
  mkdir "$work/$1" && cd "$work/$1"
  install_kafka "$1"
  local controller result='accepted at once'
  controller=127.0.0.1:$(free_port)
  format controller 2 "CONTROLLER://$controller"
  start controller
  format broker 1 "PLAINTEXT://127.0.0.1:$(free_port)"
  start broker
  SECONDS=0
  stop broker
  grep -q 'from PENDING_CONTROLLED_SHUTDOWN to SHUTTING_DOWN' broker.log || fail "the shutdown was not controlled"
  start broker
  if grep -q DUPLICATE_BROKER_REGISTRATION broker.log; then
    result='rejected'
    [ $SECONDS -lt $SESSION_SECONDS ] || result+=' until the session expired'
  fi
  stop broker
  if start broker --override initial.broker.registration.timeout.ms=10000; then
    result+='; starts'
    stop broker
  else
    grep -q 'unable to register' broker.log || fail "the broker exited for another reason: $(tail broker.log)"
    result+='; exits'
  fi
  echo "$1: $result with a registration timeout of 10 seconds"
  [ "$result" = "$2" ] || fail "expected: $2"
  stop controller
}

expect 3.9.2 'accepted at once; starts'
expect 4.4.0 'rejected until the session expired; exits'
