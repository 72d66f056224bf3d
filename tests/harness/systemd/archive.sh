#!/usr/bin/env bash
# Usage: archive.sh VERSION DIR
#
# Writes kafka_2.13-VERSION.tgz and its .sha512 file to DIR, in the form of an Apache release. The jars are the
# published ones. The scripts and configuration files, which Maven Central lacks, are the stand-ins in release/.
set -euo pipefail
umask 022

here=$(realpath "$(dirname "$0")") version=$1 name=kafka_2.13-$1
mkdir -p "$2/$name/libs"
cd "$2/$name"
cp -r "$here"/release/* .
cp "$("$here/../install" kafka "$version")"/*.jar libs
sed -i "s/@MAJOR@/${version%%.*}/" bin/*
if [ "${version%%.*}" -ge 4 ]; then
  log4j=$(basename libs/log4j-core-*.jar .jar)
  cp "$("$here/../install" log4j "${log4j##*-}")"/log4j-*.jar libs
  rm libs/*reload4j* config/*log4j.properties bin/zookeeper-*
else
  rm config/*log4j2.yaml
fi
cd ..
tar --create --owner=0 --group=0 --mode=go+rX --remove-files "$name" | gzip -1 >"$name.tgz"

# The format of `gpg --print-md SHA512`: upper case, in groups of eight digits, on indented lines.
sha512sum "$name.tgz" | cut -c -128 | tr a-f A-F | fold -w 8 | xargs -n 6 |
  sed "1s/^/$name.tgz: /; 1!s/^/${name//?/ }      /" >"$name.tgz.sha512"
