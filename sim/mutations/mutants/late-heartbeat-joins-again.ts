import type { Mutant } from '../mutant.ts'

export const lateHeartbeatJoinsAgain: Mutant = {
  name: 'late-heartbeat-joins-again',
  title: 'A heartbeat that arrives after its member has left makes a new member',
  source: 'KAFKA-19335, librdkafka #4672',
  profile: 'groups',
  needs: (run) => run.nodes.length === 1 && run.consumers.staticSeats === 0,
  complaint: /^left for good:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/coordinators/groups/consumer/heartbeat.ts',
      find: "if ('errorCode' in member) return member",
      replace:
        "if ('errorCode' in member) {\n    const isLate = call.memberEpoch > 0 && call.topicPartitions === null\n    return isLate ? stay(step, beat, group, undefined) : member\n  }",
    },
  ],
}
