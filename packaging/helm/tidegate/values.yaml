# docs/operating/kubernetes.md explains how to create the image, the Secret and the keys.

image:
  # Required. Build it from packaging/container/Containerfile.
  repository: ""
  # The chart's appVersion by default.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Required: the key fingerprints of node-0, node-1 and node-2. There is one pod for each; list 3, 5 or 7.
nodeKeys: []
# The region of those nodes, which are shard 1, and the address at which its customers reach it.
region: ""
publicUrl: ""
# Further shards. Each needs `id` and `nodeKeys`, the fingerprints of shard-ID-0, shard-ID-1 and so on. It may have its own `cells`,
# `region`, `publicUrl`, `nodeSelector` and `resources`.
shards: []
edges:
  # The fingerprints of edge-0, edge-1 and so on. There is one pod for each, without a volume.
  keys: []
  # Whether the Service sends clients to the edges only. In a running cluster, set it once they are ready.
  exclusive: false
  region: ""
  # Those of the data nodes by default. Allow an edge 30 kB for each open chat: request 2Gi for 50,000.
  nodeSelector: {}
  resources: {}
# A Secret with each pod's .crt and .key, cluster.secret and admin.token. All its files appear beside the configuration.
existingSecret: tidegate

# tidegate.toml, without listen, data_dir and [cluster]. The chart adds those, and an [[admin]] named "kubernetes".
config: |
  [[tenant]]
  id = 1
  policy = "policy.toml"

  [[tenant.inbox]]
  name = "shop"
  account = 1
  allow = { queues = ["support"] }
# policy.toml. A change to it or to `files` is reloaded, and restarts no pod.
policy: |
  name = "default"
  default_queue = "support"
  default_class = "regular"

  [[class]]
  name = "regular"

  [[queue]]
  name = "support"
# More text files beside the configuration, by name: other tenants' policies, FAQs.
files: {}
# More environment variables, such as TIDEGATE__LOG__LEVEL or TIDEGATE__CLUSTER__CELLS.
env: []

service:
  type: ClusterIP
  port: 8080
  annotations: {}
# HTTPS if the configuration turns on TLS.
probeScheme: HTTP

ingress:
  # No Ingress is created without a host.
  host: ""
  className: ""
  tlsSecret: ""
  annotations: {}

persistence:
  size: 20Gi
  storageClass: ""

backup:
  # When a CronJob backs up the whole installation, such as "30 3 * * *". None is created without it.
  schedule: ""
  # An existing ReadWriteMany claim, mounted at /mnt/backup.
  claim: ""
  # Each backup goes into a new directory below this one, or below s3://BUCKET/PREFIX.
  destination: /mnt/backup
  # A second such claim, mounted at /mnt/keys. With it, the keys are kept apart from the backups, in /mnt/keys/current.
  keysClaim: ""
  # A Secret whose entries become environment variables, such as AWS_ACCESS_KEY_ID.
  envSecret: ""
  # The node to ask; shard 1's Service by default. Set it if the nodes' certificate has another name.
  url: ""
# Shards whose pods hold their volumes and the backups but run no node, for a restore or a rebuild.
stoppedShards: []

# Enough to begin with. For a peak, take the figures from the sizing table in docs/operating/scale-out.md; `edges.resources` too.
resources:
  requests:
    cpu: "1"
    memory: 1Gi
terminationGracePeriodSeconds: 360
# How long a deleted pod serves on before it is told to stop, so that Services and the Ingress can drop it first.
preStopSeconds: 5
# "required" puts each pod of a shard on its own machine. "preferred" also runs on a one-machine trial cluster.
antiAffinity: required
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
podAnnotations: {}
