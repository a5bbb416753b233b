import { expect, test } from 'vitest'
import { Trace } from '#foundation/simulated'
import { drawBackup } from '../backup/profile.ts'
import { BackupScenario } from '../backup/run.ts'
import { drawRegistry } from '../registry/profile.ts'
import { RegistryScenario } from '../registry/run.ts'

test.for([
  ['registry', () => new RegistryScenario(drawRegistry(1, {}), Trace.none)],
  ['backup', () => new BackupScenario(drawBackup(1, {}), Trace.none)],
] as const)(
  'a seed of the %s profile fails when a node breaks an invariant',
  { tags: 'ci' },
  async ([, newScenario]) => {
    const scenario = newScenario()
    for (const node of scenario.cluster.nodes) {
      node.onServing = ({ metadata, parts }) =>
        metadata.onChange(() => {
          for (const partition of parts.membership.partitions?.openPartitions() ?? []) {
            partition.becomeLeaderless(99)
          }
        })
    }
    const { failure } = await scenario.run()
    expect(failure?.message).toMatch(/^assertion: .*is broken/)
  },
)
