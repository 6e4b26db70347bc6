# The service first stops sending clients. Then the pod waits until the ring can spare it, or until
# its node has been silent for a minute. The hook needs no password.
sleep 5
silent=0
until [ -e /var/lib/cartwheel/data/has-left ] || [ $silent -ge 60 ]; do
  curl -fsk -m 1 --noproxy '*' -H 'Stopping: yes' "$1://127.0.0.1:8001/safe-to-stop"
  case $? in 0) break;; 7|28) silent=$((silent + 1));; *) silent=0;; esac
  sleep 1
done
