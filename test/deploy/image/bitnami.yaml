# As people write it for bitnami/kafka: KAFKA_CFG_ variables, no cluster id, a volume on /bitnami.
services:
  kafka:
    image: bitnami/kafka
    environment:
      - ALLOW_PLAINTEXT_LISTENER=yes
      - KAFKA_ENABLE_KRAFT=yes
      - KAFKA_CFG_NODE_ID=0
      - KAFKA_CFG_PROCESS_ROLES=controller,broker
      - KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093
      - KAFKA_CFG_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093
      - KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://:9092
      - KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
      - KAFKA_CFG_CONTROLLER_LISTENER_NAMES=CONTROLLER
      - KAFKA_CFG_INTER_BROKER_LISTENER_NAME=PLAINTEXT
    volumes:
      - data:/bitnami
    healthcheck:
      test: [CMD, kafka-topics.sh, --list, --bootstrap-server=localhost:9092]
  init:
    image: bitnami/kafka
    command:
      - /bin/bash
      - -ec
      - |
        /opt/bitnami/kafka/bin/kafka-topics.sh --create --if-not-exists --bootstrap-server kafka:9092 --topic orders
        kafka-topics.sh --bootstrap-server kafka:9092 --list | grep -qx orders
        echo first | kafka-console-producer.sh --bootstrap-server kafka:9092 --topic orders
volumes:
  data:
