# shellcheck shell=sh disable=SC2154
# Runs in a container, with Kafka's start script in $start. Each check prints one line for a problem.
# Files are opened, because BusyBox's `test` looks only at their modes.

uid=$(id -u) home=${start%/*/*} core=
for jar in "$home"/libs/kafka_2.*.jar "$home"/share/java/kafka/kafka_2.*.jar; do
  case $jar in
    *-sources.jar | *doc.jar | *-test.jar) ;;
    *) [ ! -f "$jar" ] || core=$jar ;;
  esac
done
printf '%s\n' "$home" "${core%/*}" "${core##*/}"

check_user() {
  [ "$uid" = "$1" ] || echo "the container runs as uid $uid, but the broker as uid $1; allow that uid"
}

check_runtime() {
  command -v "${JAVA_HOME:+$JAVA_HOME/bin/}java" >/dev/null ||
    echo "java was not found; set JAVA_HOME or PATH in the image"
  { mkdir -p -- "$LOG_DIR" && [ -w "$LOG_DIR" ]; } ||
    echo "uid $uid cannot write Kafka's logs to $LOG_DIR; mount a writable volume there"
}

# Arguments: a log directory, and the id of its broker.
check_data() {
  meta=$1/meta.properties
  if [ ! -f "$meta" ]; then
    echo "uid $uid does not find $meta; mount the broker's volume so that no VOLUME of the image hides it"
  elif ! { [ -r "$1" ] && [ -w "$1" ] && true <>"$meta"; }; then
    echo "uid $uid cannot read and write $1; give it to that uid, and mount it read-write"
  elif ! grep -Eq "^(broker|node)\.id *= *$2[[:space:]]*\$" "$meta"; then
    echo "$meta does not belong to broker $2; mount that broker's volume"
  fi
}

check_file() {
  { [ -f "$1" ] && true <"$1"; } ||
    echo "uid $uid cannot read $1; add the file to the image, or mount it on the brokers and refresh the plan"
}

check_private() {
  case $(ls -lL -- "$1") in
    -???------*) ;;
    *) echo "Java rejects $1 if other users have access to it; mount it with mode 400 and the owner $uid" ;;
  esac
}

# Arguments: a key, its class, the file of that class, and its own class path. The names in a jar are not compressed.
check_class() {
  IFS=: class_path="$4:$CLASSPATH:${core%/*}/*.jar:$home/share/java/confluent-*/*.jar"
  for entry in $class_path "$home"/share/java/confluent-*/*/*.jar; do
    # BusyBox's `grep` ignores the rest of a line after a NUL.
    if [ -f "$entry/$3" ] || { [ -f "$entry" ] && tr '\000' '\n' <"$entry" | grep -qFe "$3"; }; then return; fi
  done
  echo "$2 is not on the class path; add its jar to ${core%/*} in the image. Or remove it from $1 in the plan's" \
    "files other than original.properties, and run \`kraft-bridge plan --refresh PLAN --accept setting-changed@$1\`"
}

# Runs a class with Kafka's jars. Arguments: its name, its bytes as a format for printf, and the options of the JVM.
run_class() {
  name=$1 bytes=$2
  shift 2
  mkdir -p -- "$LOG_DIR" 2>&1 && classes=$(mktemp -d "$LOG_DIR/classes.XXXXXX") || return
  # shellcheck disable=SC2059
  printf "$bytes" >"$classes/$name.class"
  class_path="$classes${CLASSPATH:+:$CLASSPATH}:${core%/*}/*"
  for libs in "$home"/share/java/confluent-* "$home"/share/java/confluent-*/*/; do class_path="$class_path:${libs%/}/*"; done
  "${JAVA_HOME:+$JAVA_HOME/bin/}java" "$@" -cp "$class_path" "$name" 2>&1
  rm -r -- "$classes"
}
