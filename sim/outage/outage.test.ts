/** A sabotaged run for the checker of the outage profile. */
import { expect, test } from 'vitest'
import { LOG_DIR } from '../cluster/profile.ts'
import { Violation } from '../violation.ts'
import { drawOutage } from './profile.ts'
import { runOutage } from './run.ts'
import type { OutageScenario } from './run.ts'

test(
  'the checker reports a last leader whose disk has lost its records',
  { tags: 'long' },
  async () => {
    /** Deletes each partition that has durable records from its leader's disk. */
    const empty = ({ cluster, shadow }: OutageScenario): void => {
      for (const { partition, leadership } of shadow.targets()) {
        const leader = cluster.node(leadership.leaderId)
        if (partition.floor > 0) {
          leader?.machine.process('thief').io.disk.removeTree(`${LOG_DIR}/${partition.name}`)
        }
      }
    }
    const found = new Set<string>()
    for (let seed = 1; seed <= 10; seed++) {
      const { failure } = await runOutage(drawOutage(seed), { whileDark: empty })
      if (failure !== null) found.add(failure instanceof Violation ? failure.checker : failure.name)
    }
    expect([...found]).toEqual(['liveness'])
  },
)
