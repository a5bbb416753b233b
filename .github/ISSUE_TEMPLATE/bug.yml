name: Bug
description: Something does not work as the manual says
labels: [bug]
body:
  - type: markdown
    attributes:
      value: |
        Report a vulnerability privately, as SECURITY.md says.
        If records may be lost or damaged, copy the data directory before you start the program again.
  - type: textarea
    id: what
    attributes:
      label: What happened, and what did you expect?
      description: Give the whole error message, with its code.
    validations:
      required: true
  - type: textarea
    id: steps
    attributes:
      label: How can we repeat it?
      description: The commands or a short program, and the settings that you have changed.
    validations:
      required: true
  - type: input
    id: versions
    attributes:
      label: Versions
      description: Of Highwater (`highwater --version`), Node.js, the operating system, and your Kafka client.
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: The output of `highwater doctor`
      description: It names hosts, topics and groups, so remove what is private. Leave this empty if no node runs, as with the embedded log.
      render: text
  - type: textarea
    id: log
    attributes:
      label: The node's log around that time
      render: text
