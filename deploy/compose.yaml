# A ring of three in containers. It needs Compose 2.23.1 or later. In this directory:
#   (umask 077; printf 'CLUSTER_SECRET=%s\nPASSWORD=%s\n' $(openssl rand -hex 24) $(openssl rand -hex 16) > .env)
#   echo RECIPE=queue >> .env    # or cache or store; only before the first start
#   docker compose up
# Without a recipe, the ring is standalone and not strict.
# Clients use 127.0.0.1:7001 to 7003, and the console is at http://127.0.0.1:8001/.
# `docker compose --profile balancer up` adds one address for all nodes: 127.0.0.1:6379.
name: cartwheel

x-node: &node
  build: {context: .., dockerfile: deploy/Containerfile}
  # A node ends with status 0 when its machine shuts down, so `on-failure` would not bring it back.
  # This policy also restarts the container of a node that has left its ring. That one only waits.
  restart: unless-stopped
  command:
    - sh
    - -c
    - |
      [ -e /var/lib/cartwheel/has-left ] || exec cartwheel /ring.conf
      sleep infinity &
      trap 'kill $$!; exit 0' TERM INT
      echo "This node has left its ring. Stop its container, or remove its volume to join anew."
      wait
  configs: [{source: ring, target: /ring.conf}]
  stop_grace_period: 2m
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  node1:
    <<: *node
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:8001:8001"]
    volumes: ["node1:/var/lib/cartwheel"]
  node2:
    <<: *node
    ports: ["127.0.0.1:7002:6379", "127.0.0.1:8002:8001"]
    volumes: ["node2:/var/lib/cartwheel"]
  node3:
    <<: *node
    ports: ["127.0.0.1:7003:6379", "127.0.0.1:8003:8001"]
    volumes: ["node3:/var/lib/cartwheel"]
  balancer:
    profiles: [balancer]
    image: haproxy:lts
    restart: unless-stopped
    configs: [{source: balancer, target: /usr/local/etc/haproxy/haproxy.cfg}]
    ports: ["127.0.0.1:6379:6379"]
    # The image's own signal would wait for all clients to leave.
    stop_signal: SIGTERM
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

configs:
  balancer:
    file: haproxy.cfg
  ring:
    content: |
      # A recipe has its own mode, so it turns the next line into a comment.
      ${RECIPE:+#}redis-mode standalone
      ${RECIPE:+include /usr/share/cartwheel/profiles/$RECIPE.conf}
      # The three nodes share one machine's memory.
      ${RECIPE:+maxmemory 16%}
      # For a ring in several data centres, before the first start (docs/sites.md):
      # site default
      bind 0.0.0.0
      http-port 8001
      dir /var/lib/cartwheel
      seeds node1:16379,node2:16379,node3:16379
      cluster-secret ${CLUSTER_SECRET:?put it into .env, as the top of compose.yaml shows}
      requirepass ${PASSWORD:?put it into .env, as the top of compose.yaml shows}

volumes:
  node1:
  node2:
  node3:
