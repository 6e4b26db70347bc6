# docs/reference/kubernetes.md explains these values, and how to operate the ring.

# The recipe: cache, queue or store. It cannot change after the first start.
profile: store

# The nodes of all zones together. Each zone gets the same number. One is enough for a test.
nodes: 3
# Values of the machines' label zoneLabel, such as [eu-west-1a, eu-west-1b, eu-west-1c].
# Without zones, a pod may run anywhere.
zones: []
zoneLabel: topology.kubernetes.io/zone
# Pods that have left the ring. An upgrade may drop only these.
left: []

# For a further site: bus addresses (HOST:16379) of the ring that these pods join. Set config.site too.
seeds: []
# What follows a pod's name in the host name that it announces. Empty: NAME-nodes.NAMESPACE.svc
domain: ""

# Build deploy/Containerfile, and push it. An empty tag is the chart's version.
image:
  repository: cartwheel
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Of each node. It derives its budgets from the memory limit.
resources:
  requests: {cpu: 1}
  limits: {memory: 1Gi}

storage:
  # Empty: 20Gi, or 1Gi for a cache, whose volume holds no keys.
  size: ""
  className: ""

# A Secret with the keys cluster-secret, password, and user-NAME for each user.
# Empty: the chart makes one with random values.
existingSecret: ""
# Users beside `default`, with their ACL rules: {app: "~app:* &app:* +@all -@dangerous"}
users: {}

tls:
  # A Secret with tls.crt, tls.key and ca.crt. With it, clients and the HTTP port need TLS.
  secret: ""
  # Whether clients must show a certificate of that authority.
  clientCertificates: false

# Options of the nodes, which overrule the recipe: {maxmemory: 70%, io-threads: 4, strict: 1}
config: {}

# These need the Prometheus Operator.
prometheus:
  podMonitor: false
  rules: false
  # The labels by which your Prometheus selects both.
  labels: {}

backup:
  # It reads the backup from its standard input. Empty: no backups.
  # For example: rclone rcat s3:backups/ring-$(date +%F).rdb
  command: ""
  # An image with cartwheelctl and that command, such as deploy/helm/backup.Containerfile.
  image: ""
  schedule: "17 3 * * *"
  # Variables for the command, and a Secret with more of them.
  env: {}
  envSecret: ""
  # Kubernetes ends a job that takes longer.
  deadlineSeconds: 21600
  resources:
    requests: {cpu: 100m}
    limits: {memory: 512Mi}
  # These overrule podLabels and podAnnotations, as when a job must not get a mesh's sidecar.
  podLabels: {}
  podAnnotations: {}
  # A continuous backup on a volume of its own, with or without `command`. It runs the nodes' image,
  # and takes the resources, labels and annotations above.
  follow:
    enabled: false
    # How far back a restore can go, such as 90m or 7d.
    keep: 1d
    # redis or valkey: the form for expiries of hash fields.
    format: redis
    # The volume holds several copies of the data, and the changes of that time.
    size: 60Gi
    className: ""

# With false, several nodes may share a machine, and fail together.
oneNodePerMachine: true
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""

# Neither can change after the first start.
nameOverride: ""
fullnameOverride: ""
# Of all objects and pods.
commonLabels: {}
# Of nodes and backups.
podLabels: {}
podAnnotations: {}
# Of the nodes' pods.
extraVolumes: []
extraVolumeMounts: []
extraContainers: []

# Of nodes and backups. "" removes a field: on OpenShift, do that with runAsUser, runAsGroup and fsGroup.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# Of nodes and backups. Neither needs a right in the cluster.
serviceAccount:
  create: false
  # Empty: the chart's name with `create`, and otherwise the namespace's default.
  name: ""
  annotations: {}
  automount: false

# The clients' service.
service:
  type: ClusterIP
  # The machines' port for 6379, with the type NodePort or LoadBalancer. 0: Kubernetes chooses.
  nodePort: 0
  annotations: {}
  loadBalancerSourceRanges: []
  # For extraContainers: [{name: exporter, port: 9121}]
  extraPorts: []

# Who reaches the nodes, beside this ring's pods. Each list has the peers of a NetworkPolicy's `from`.
networkPolicy:
  enabled: false
  # Ports 6379, 8001 and config.sentinel-port. The default is all pods of the namespace.
  clients: [{podSelector: {}}]
  # Port 8001.
  monitoring: []
  # The nodes of other sites, which also reach the bus.
  sites: []
  # Whole rules, as for extraContainers: [{from: [{podSelector: {}}], ports: [{port: 9121}]}]
  extraIngress: []
