import type { Mutant } from '../mutant.ts'

export const expiredLockIgnoresLimit: Mutant = {
  name: 'expired-lock-ignores-limit',
  title: 'A record whose last lock expires is delivered once more',
  source: 'KAFKA-19476',
  profile: 'groups',
  needs: (run) =>
    run.nodes.length === 1 && run.shares.deliveryLimit === 2 && run.shares.lockMs === 1_000,
  complaint: /^delivery limit:/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/partition-leader/share/window.ts',
      find: '      this.counts.lockTimeouts += lengthOf(run)\n      this.#endLock(run, rules)',
      replace: '      this.#endLock(run, { ...rules, deliveriesMax: Infinity })',
    },
    {
      file: 'src/broker/partition-leader/share/window.ts',
      find: '    const runs = this.#runs\n    this.#markExhaustedDead(rules)\n',
      replace: '    const runs = this.#runs\n',
    },
    {
      file: 'src/broker/partition-leader/share/window.ts',
      find: "assert(range.deliveryCount <= rules.deliveriesMax, 'Cannot deliver beyond the limit')",
      replace: '',
    },
  ],
}
