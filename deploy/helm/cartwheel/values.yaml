# docs/reference/kubernetes.md explains these values, and how to operate the ring.

# The recipe: cache, queue or store. It cannot change after the first start.
profile: store

# The nodes of all zones together. Each zone gets the same number.
nodes: 3
# Values of the machines' label zoneLabel, such as [eu-west-1a, eu-west-1b, eu-west-1c].
# Without zones, a pod may run anywhere.
zones: []
zoneLabel: topology.kubernetes.io/zone
# Pods that have left the ring. An upgrade may drop only these.
left: []

# Build deploy/Containerfile, and push it. An empty tag is the chart's version.
image:
  repository: cartwheel
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Of each node. It needs a memory limit, because it derives its budgets from that.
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

# Further options of the nodes: {maxmemory: 70%, io-threads: 4}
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

# With false, several nodes may share a machine, and fail together.
oneNodePerMachine: true
nodeSelector: {}
tolerations: []
podAnnotations: {}
priorityClassName: ""
