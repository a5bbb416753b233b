# docker compose -f deploy/compose/three-nodes.yaml up --wait
# Programs on the host connect to localhost:9092 to 9094, other services of this file to highwater-1:19092.
# The schema registry is at http://localhost:8081 to 8083, and for other services at http://highwater-1:8081.
# Grafana is at http://localhost:3000, Prometheus at http://localhost:9090.
name: highwater-cluster

x-node: &node
  build:
    context: ../..
    dockerfile: deploy/image/Dockerfile
  # Healthy means in sync, so that `up --wait NODE` returns when the next node may be stopped.
  healthcheck:
    test: [CMD, highwater-health, in-sync]
    interval: 5s
    timeout: 5s
    start_period: 10m
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  restart: unless-stopped
  stop_grace_period: 2m

x-settings: &settings
  CLUSTER_ID: ${CLUSTER_ID:-highwater-cluster}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@highwater-1:19093,2@highwater-2:19093,3@highwater-3:19093
  KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:19093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  HIGHWATER_SCHEMA_REGISTRY_LISTENER: 0.0.0.0:8081
  # The backup is off until the shell or the file .env beside this one sets these.
  HIGHWATER_BACKUP_URL:
  HIGHWATER_BACKUP_S3_ENDPOINT:
  HIGHWATER_BACKUP_S3_REGION:
  HIGHWATER_BACKUP_S3_ACCESS_KEY_ID:
  HIGHWATER_BACKUP_S3_SECRET_ACCESS_KEY:
  HIGHWATER_BACKUP_ENCRYPTION_KEY:
  HIGHWATER_BACKUP_INTERVAL_MS:
  HIGHWATER_BACKUP_RETENTION_MS:

services:
  highwater-1:
    <<: *node
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://highwater-1:19092
    ports:
      - 127.0.0.1:8081:8081
      - 127.0.0.1:9092:9092
      - 127.0.0.1:9644:9644
    volumes:
      - data-1:/var/lib/kafka/data

  highwater-2:
    <<: *node
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9093,INTERNAL://highwater-2:19092
    ports:
      - 127.0.0.1:8082:8081
      - 127.0.0.1:9093:9092
      - 127.0.0.1:9645:9644
    volumes:
      - data-2:/var/lib/kafka/data

  highwater-3:
    <<: *node
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9094,INTERNAL://highwater-3:19092
    ports:
      - 127.0.0.1:8083:8081
      - 127.0.0.1:9094:9092
      - 127.0.0.1:9646:9644
    volumes:
      - data-3:/var/lib/kafka/data

  prometheus:
    image: docker.io/prom/prometheus:v3.5.0
    ports:
      - 127.0.0.1:9090:9090
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ../monitoring/alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus
    restart: unless-stopped

  grafana:
    image: docker.io/grafana/grafana:12.1.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/highwater.json
    ports:
      - 127.0.0.1:3000:3000
    volumes:
      - ./grafana/datasources.yaml:/etc/grafana/provisioning/datasources/highwater.yaml:ro
      - ./grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/highwater.yaml:ro
      - ../monitoring/dashboard.json:/etc/grafana/dashboards/highwater.json:ro
    restart: unless-stopped

volumes:
  data-1:
  data-2:
  data-3:
  prometheus:
