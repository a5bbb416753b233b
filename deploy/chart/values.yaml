# docs/operations/kubernetes.md explains how to run a cluster with this chart.

image:
  # Required: where you have pushed the image of deploy/image/Dockerfile.
  repository: ''
  # Default: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The number of nodes. Decommission a broker before you lower it.
replicas: 3
# The first 1, 3 or 5 nodes are controllers too. Fixed at the installation.
voters: 3
# Default: derived from the namespace and the name of the release. Fixed at the installation.
clusterId: ''
clusterDomain: cluster.local

# One volume for each node. Fixed at the installation.
storage:
  size: 20Gi
  # Default: the default storage class.
  className: ''

# Keys of server.properties, such as `log.retention.hours: 24`. With three or more voters, topics
# have three replicas and min.insync.replicas=2, unless you say otherwise here.
settings: {}
# The same from Secrets: `ssl.key.password: { name: my-secret, key: password }`.
secretSettings: {}

# The continuous backup. Its other keys, such as backup.retention.ms, go into `settings`.
backup:
  # s3://bucket/prefix turns it on.
  url: ''
  # For a store that is not Amazon's: https://minio.example.com:9000
  endpoint: ''
  region: ''
  # A Secret with the entries AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For an IAM role, set
  # serviceAccountName instead, and `backup.s3.credentials: aws` in `settings`.
  secret: ''
  # A Secret whose entry `key` encrypts the archive. Keep a copy of it outside Kubernetes.
  encryptionSecret: ''

# The id that `highwater backup restore --prepare` has printed. It replaces clusterId for the nodes,
# and stays here after the restore.
restoredClusterId: ''
# While these name a point, no node runs, and one Job restores each volume.
restore:
  archive: ''
  point: ''
  # What the volumes hold now: keep moves it into a folder there, delete frees its room.
  oldData: keep
  # The further options that --prepare has printed, such as [--suspend-retention].
  options: []

tls:
  # A Secret that turns TLS on for all Kafka listeners. Nodes then log in with their certificate.
  secret: ''
  # Its entries, in PEM: the key together with its certificate, and the trusted CAs.
  keystore: tls-combined.pem
  truststore: ca.crt
  # Also serve HTTPS on port 9644.
  http: false
# The protocol of port 9092. Default: SSL with tls.secret, else PLAINTEXT.
clientProtocol: ''
# Listeners for clients outside Kubernetes. {id} stands for the node's id.
#   - { name: OUTSIDE, port: 9095, protocol: SSL, advertised: 'kafka-{id}.example.com:9095' }
extraListeners: []

schemaRegistry:
  # Serves Confluent's API on port 8081 of the Service. With tls.secret it is HTTPS and asks for a
  # login, unless `settings` has schema.registry.allow.anonymous.
  enabled: false

# json or text.
logFormat: json

metrics:
  # The annotations prometheus.io/scrape, port and scheme on each pod.
  annotations: false
  # For the Prometheus operator.
  podMonitor:
    enabled: false
    labels: {}
    # Further fields of its endpoint, such as interval, basicAuth or tlsConfig.
    endpoint: {}

# There is no CPU limit, because a throttled node looks like a silent one to its peers.
resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 2Gi

# A new pod has a new address, and for this long its peers may get the old one from the cluster's
# DNS. Until then the pod does not count as ready, so that the next one is not stopped.
dnsCacheSeconds: 30
# A stopping node hands over its leaderships and flushes.
terminationGracePeriodSeconds: 120

# Never put two nodes on one host. With false that is only preferred, as a test cluster needs.
oneNodePerHost: true
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
priorityClassName: ''

# An existing service account for the nodes and the Jobs of a restore, such as one with an IAM role.
serviceAccountName: ''
podLabels: {}
podAnnotations: {}
# Added to the pod and its container, in the form that Kubernetes has for them.
env: []
volumes: []
volumeMounts: []

# These meet the Pod Security Standard "restricted". Any user id works. Where the platform assigns
# one, set the three ids to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
