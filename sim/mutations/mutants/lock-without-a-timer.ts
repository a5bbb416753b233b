import type { Mutant } from '../mutant.ts'

export const lockWithoutATimer: Mutant = {
  name: 'lock-without-a-timer',
  title: 'A record that is acquired while the state is being written gets no timer for its lock',
  source: 'KAFKA-18084',
  profile: 'groups',
  needs: (run) => run.nodes.length === 1,
  complaint: /A timer ends each lock/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/partition-leader/share/share-partition-driver.ts',
      find: '    this.#watchLocks()\n',
      replace: '    if (this.#writer.isPersisted) this.#watchLocks()\n',
    },
  ],
}
