# A ring of three. Build the image of deploy/Containerfile, push it, and put its name below. Then:
#   (umask 077; printf 'cluster-secret %s\nrequirepass %s\n' $(openssl rand -hex 24) $(openssl rand -hex 16) > secrets.conf)
#   kubectl create secret generic cartwheel --from-file=secrets.conf
#   kubectl apply -f deploy/kubernetes.yaml
# It needs Kubernetes 1.25 or later. Clients use cartwheel:6379. Before you lower `replicas`, let the
# last pod leave the ring: see docs/reference/kubernetes.md.
apiVersion: v1
kind: ConfigMap
metadata: {name: cartwheel}
data:
  cartwheel.conf: |
    redis-mode standalone
    # For strict databases, before the first start (docs/strict.md):
    # strict all
    # For a ring in several data centres, before the first start (docs/sites.md):
    # site default
    bind 0.0.0.0 -::
    http-port 8001
    dir /var/lib/cartwheel/data
    # With one name for all pods, each could find only itself at first, and found a ring.
    seeds cartwheel-0.cartwheel-nodes:16379,cartwheel-1.cartwheel-nodes:16379,cartwheel-2.cartwheel-nodes:16379
    include /run/secrets/cartwheel/secrets.conf
---
# The nodes find each other here. None is ready before they have.
apiVersion: v1
kind: Service
metadata:
  name: cartwheel-nodes
  labels: {app.kubernetes.io/name: cartwheel}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: cartwheel}
  ports:
    - {name: redis, port: 6379}
    - {name: bus, port: 16379}
    - {name: http, port: 8001}
---
apiVersion: v1
kind: Service
metadata: {name: cartwheel}
spec:
  selector: {app.kubernetes.io/name: cartwheel}
  ports:
    - {name: redis, port: 6379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: cartwheel}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: cartwheel}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cartwheel}
spec:
  replicas: 3
  serviceName: cartwheel-nodes
  # One pod alone never gets ready. With this policy, an update may delete a pod while another is
  # down. The preStop hook then holds it.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: cartwheel}
  template:
    metadata:
      labels: {app.kubernetes.io/name: cartwheel}
    spec:
      automountServiceAccountToken: false
      # The hook may hold a pod for a week.
      terminationGracePeriodSeconds: 604800
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: cartwheel}
      containers:
        - name: cartwheel
          image: cartwheel:0.6.0
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
          # A node that has left its ring stays out for the life of its pod. A new pod sets the old
          # directory aside, and joins as a new node.
          command:
            - sh
            - -ec
            - |
              cd /var/lib/cartwheel
              if [ -e data/has-left ] && [ -e /run/pod/started ]; then
                echo "This node has left its ring. Lower replicas, or delete the pod to join anew."
                trap 'kill $!; exit 0' TERM
                sleep infinity & wait
              fi
              if [ -e data/has-left ]; then mv -vT data "left-$(date +%s)"; fi
              touch /run/pod/started
              exec cartwheel /run/config/cartwheel.conf \
                --announce-host "$POD.cartwheel-nodes.$NAMESPACE.svc"
          ports:
            - {name: redis, containerPort: 6379}
            - {name: bus, containerPort: 16379}
            - {name: http, containerPort: 8001}
          # A start may replay a long log. A failed probe runs the hook too, but only briefly.
          startupProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 2
            failureThreshold: 900
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # The service first stops sending clients. Then the pod waits until the ring can spare
            # it, or until its node has been silent for a minute. The hook needs no password.
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - >-
                    sleep 5;
                    silent=0;
                    until [ -e /var/lib/cartwheel/data/has-left ] || [ $silent -ge 60 ]; do
                    curl -fs -m 1 --noproxy '*' -H 'Stopping: yes' http://127.0.0.1:8001/safe-to-stop;
                    case $? in 0) break;; 7|28) silent=$((silent + 1));; *) silent=0;; esac;
                    sleep 1;
                    done
          resources:
            requests: {cpu: "1", memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/cartwheel}
            - {name: pod, mountPath: /run/pod}
            - {name: spool, mountPath: /var/tmp}
            - {name: config, mountPath: /run/config, readOnly: true}
            - {name: secrets, mountPath: /run/secrets/cartwheel, readOnly: true}
      volumes:
        - name: pod
          emptyDir: {}
        # For `cartwheelctl import` and `restore -`, which must not fill the volume of the data.
        - name: spool
          emptyDir: {}
        - name: config
          configMap: {name: cartwheel}
        - name: secrets
          secret: {secretName: cartwheel, defaultMode: 288}  # 0440
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
