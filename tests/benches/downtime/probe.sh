# Usage: bash probe.sh HOST:PORT...
#
# Sends ApiVersions requests until stdin is closed, and prints the address and the time of each response. A broker
# responds only once it serves clients, and needs no authentication for this request.
request='exec 3<>"/dev/tcp/${0/://}" && printf "\0\0\0\12\0\22\0\0\0\0\0\1\0\0" >&3 && read -r -N 1 <&3'
for address; do
  while sleep 0.1; do
    timeout 1 bash -c "$request" "$address" 2>/dev/null && echo "$address $EPOCHREALTIME"
  done &
done
read -r _
# shellcheck disable=SC2046
kill $(jobs -p)
