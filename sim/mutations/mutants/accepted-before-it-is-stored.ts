import type { Mutant } from '../mutant.ts'

export const acceptedBeforeItIsStored: Mutant = {
  name: 'accepted-before-it-is-stored',
  title: 'An acceptance is confirmed before the share coordinator has it',
  source: 'KIP-932',
  profile: 'groups',
  needs: (run) =>
    run.flushBeforeAck && run.faults > 2 && run.faultKinds.includes('powerCutAtAnswer'),
  complaint: /^done is done:|^delivery count:/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/partition-leader/share/share-partition-driver.ts',
      find: '    this.#changed()\n    return this.#writer.stored()',
      replace: '    this.#changed()\n    return Promise.resolve(null)',
    },
  ],
}
