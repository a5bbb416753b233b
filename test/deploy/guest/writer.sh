#!/bin/bash
# writer.sh BROKERS TOPIC PARTITION: writes 1, 2, 3 and so on, until /run/stop-writing exists.
# It reports on the guest's third serial port, so that a power cut cannot take a report back.
# Without -E, kcat gives up as soon as all brokers are slow to answer, and not after its five minutes.
for ((end = 100; end <= 1000000; end += 100)); do
  [ -e /run/stop-writing ] && break
  if seq $((end - 99)) $end | kcat -P -E -b "$1" -t "$2" -p "$3" \
    -X acks=all -X enable.idempotence=true -X broker.address.family=v4; then
    echo "$2 $3 acknowledged $end" > /dev/ttyS2
  else
    echo "$2 $3 failed $end" > /dev/ttyS2
    exit 1
  fi
  sleep 0.5
done
