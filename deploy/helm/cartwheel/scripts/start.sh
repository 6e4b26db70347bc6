# A node that has left its ring stays out for the life of its pod. A new pod sets the old directory
# aside, and joins as a new node.
cd /var/lib/cartwheel
if [ -e data/has-left ] && [ -e /run/pod/started ]; then
  echo "This node has left its ring. Lower nodes, or delete the pod to join anew."
  trap 'kill $!; exit 0' TERM
  sleep infinity & wait
fi
if [ -e data/has-left ]; then mv -vT data "left-$(date +%s)"; fi
touch /run/pod/started

# As \x escapes, a secret may have any characters.
secrets=/run/secrets/cartwheel
escaped() { od -An -v -tx1 "$secrets/$1" | tr -d '\n' | sed 's/ /\\x/g'; }
for key in cluster-secret password $(sed 's/ .*//; s/^/user-/' /run/config/users); do
  [ -s "$secrets/$key" ] || { echo "The Secret has no value for the key $key."; exit 1; }
done
accepted=
if [ -s "$secrets/accepted-secret" ]; then accepted=" \"$(escaped accepted-secret)\""; fi
printf 'cluster-secret "%s"%s\nrequirepass "%s"\n' "$(escaped cluster-secret)" "$accepted" \
  "$(escaped password)" > /run/pod/secrets.conf
while read -r name rules; do
  printf 'user %s on #%s %s\n' "$name" "$(sha256sum < "$secrets/user-$name" | cut -c 1-64)" "$rules"
done < /run/config/users > /run/pod/users.acl

exec cartwheel /run/config/cartwheel.conf "$@"
