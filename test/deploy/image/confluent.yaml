# As people write it for confluentinc/cp-kafka: the scripts on the PATH without .sh, nc and cub.
services:
  kafka:
    image: confluentinc/cp-kafka
    hostname: broker
    command: bash -c 'echo starting && exec /etc/confluent/docker/run'
    environment:
      CLUSTER_ID: q1Sh-9_ISia_zwGINzRvyQ
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_LISTENERS: PLAINTEXT://broker:29092,CONTROLLER://broker:29093,PLAINTEXT_HOST://0.0.0.0:9092
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@broker:29093
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_CONFLUENT_SUPPORT_METRICS_ENABLE: 'false'
      KAFKA_JMX_PORT: 9101
      KAFKA_JMX_HOSTNAME: localhost
    volumes:
      - data:/var/lib/kafka/data
    healthcheck:
      test: nc -z localhost 9092 && /bin/kafka-cluster cluster-id --bootstrap-server broker:29092 | grep -q q1Sh
  init:
    image: confluentinc/cp-kafka
    entrypoint: [/bin/bash, -ec]
    command:
      - |
        cub kafka-ready -b broker:29092 1 60
        kafka-topics --bootstrap-server broker:29092 --create --if-not-exists --topic orders --replication-factor 1 --partitions 1
        kafka-configs --bootstrap-server broker:29092 --alter --entity-type topics --entity-name orders --add-config retention.ms=-1
        kafka-console-producer --broker-list broker:29092 --topic orders --property parse.key=true --property key.separator=: <<< 'k:first'
volumes:
  data:
