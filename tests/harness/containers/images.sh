# Part of `host`: builds images/NAME as kraft-bridge-test/NAME:1, from Kafka's jars and this machine's Java runtime.

{ read -r KAFKA_3_9 && read -r KAFKA_NEWEST; } < <("$here/../versions")
declare -rA JARS=([2.8]=2.8.2 [3.9]=$KAFKA_3_9 [newest]=$KAFKA_NEWEST)

# Assembles a root file system with Java, bash and BusyBox. Their C library is moved to /opt, so that another program
# for glibc does not start, as in an image that is based on musl.
assemble_runtime() {
  local root=$1 jdk busybox name
  jdk=$(dirname "$(dirname "$(realpath "$(command -v javac)")")")
  busybox=$(cached busybox debian)/bin/busybox
  mkdir -p "$root"/{usr/bin,etc,root,opt/{c,java,x86_64-linux-gnu}}
  mkdir -m 1777 "$root/tmp"
  ln -s usr/bin "$root/bin"
  tar -C "$jdk" -ch --exclude src.zip --exclude ct.sym --exclude '*_nocoops.jsa' --ignore-failed-read bin/java lib conf release |
    tar -C "$root/opt/java" -x
  cp /bin/bash "$busybox" "$root/usr/bin/"
  for name in $("$busybox" --list); do [[ -e $root/usr/bin/$name ]] || ln -s busybox "$root/usr/bin/$name"; done
  cp /lib/x86_64-linux-gnu/lib{{c,m,stdc++,tinfo}.so.6,dl.so.2,pthread.so.0,{rt,gcc_s,z}.so.1} "$root/opt/x86_64-linux-gnu/"
  cp /lib64/ld-linux-x86-64.so.2 "$root/opt/c/"
  # Each new path has the length of the old one.
  LC_ALL=C sed -i 's|/lib64/ld-linux|/opt/c/ld-linux|g; s|/lib/x86_64-linux-gnu/|/opt/x86_64-linux-gnu/|g' \
    "$root"/{opt/c/*,usr/bin/bash,opt/java/{bin/java,lib/jspawnhelper}}
  printf 'root:x:0:0::/root:/bin/bash\nappuser:x:1000:1000::/tmp:/bin/bash\n' >"$root/etc/passwd"
  printf 'root:x:0:\nappuser:x:1000:\n' >"$root/etc/group"
}

build_base_images() { # archive
  local release libs tags=(kraft-bridge-test/runtime:1)
  assemble_runtime "$state/runtime"
  tar -C "$state/runtime" --owner 0 --group 0 -c . | run docker import -c 'ENV PATH=/opt/java/bin:/usr/bin' - "${tags[0]}"
  for release in "${!JARS[@]}"; do
    libs=$(cached kafka "${JARS[$release]}")
    tags+=("kraft-bridge-test/jars:$release")
    tar -ch -C "$here/images/base" . -C "$libs/.." libs | run docker build -q --network none -t "${tags[-1]}" -
  done
  run docker save "${tags[@]}" >"$1.new"
  mv "$1.new" "$1"
}

# Loads the images with the runtime and the jars, which are built once.
load_base_images() {
  local inputs archive
  inputs=$({ declare -f assemble_runtime build_base_images; echo "${JARS[@]}"; cat "$here"/images/base/*; } | sha256sum)
  archive=$KRAFT_BRIDGE_CACHE/images-${inputs::16}.tar
  mkdir -p "$KRAFT_BRIDGE_CACHE"
  {
    flock 9
    if [[ -e $archive ]]; then run docker load -q <"$archive"; else build_base_images "$archive"; fi
  } 9>"$KRAFT_BRIDGE_CACHE/.lock-images"
}

build_image() {
  local context=$state/images/$1 libs
  mkdir -p "$context"
  cp -r "$here/images"/{common,"$1"}/. "$context"
  cp "$here/../java/server-log4j.properties" "$context/config/log4j.properties"
  if [[ $1 = clients ]]; then
    libs=$(cached kafka "$KAFKA_3_9")
    javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp "$libs/kafka-clients-$KAFKA_3_9.jar" -d "$context/classes" \
      "$here"/../java/{Acknowledged,Traffic}.java "$context"/*.java
    cp "$here/../java/tools-log4j.properties" "$context/classes/log4j.properties"
  fi
  chmod -R a+rX "$context"
  run docker build -q --network none -t "kraft-bridge-test/$1:1" "$context"
}

# Prints the tag with a release number that an image also gets, if any.
release_tag() {
  local minor=${KAFKA_NEWEST#*.}
  case $1 in
    # On a developer's engine, this tag belongs to the published image.
    apache) [[ $own_engine ]] || echo "apache/kafka:$KAFKA_NEWEST" ;;
    cp-kafka) echo kraft-bridge-test/cp-kafka:7.9.0 ;;
    cp-kafka-8) echo "kraft-bridge-test/cp-kafka:8.${minor%%.*}.0" ;;
  esac
}

images() {
  local name tag tags=()
  echo "Building images: $*" >&2
  [[ -d $state/images ]] || load_base_images
  for name in "$@"; do
    build_image "$name"
    tags+=("kraft-bridge-test/$name:1")
    tag=$(release_tag "$name")
    if [[ $tag ]]; then
      tags+=("$tag")
      run docker tag "${tags[@]: -2}"
    fi
  done
  is_kubernetes || return 0
  if [[ $own_engine ]]; then
    # shellcheck disable=SC2086
    run $KRAFT_BRIDGE_TEST_LOAD_IMAGES "${tags[@]}"
  else
    run docker save "${tags[@]}" | run ctr -a /run/cri/containerd.sock -n k8s.io images import -
  fi
} >/dev/null
