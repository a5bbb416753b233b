apiVersion: v2
name: highwater
description: A Highwater cluster in one StatefulSet, without an operator
type: application
version: 0.8.0
appVersion: 0.8.0
# A node takes its id from the label apps.kubernetes.io/pod-index, which came with 1.28.
kubeVersion: '>=1.28.0-0'
