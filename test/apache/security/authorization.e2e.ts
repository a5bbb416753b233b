/** Apache Kafka as the judge of the authorizer, and of the permissions that each API needs. */
import { test } from 'vitest'

import { nodeIo } from '#foundation/io'
import { expectEqual } from '../../clients/records.ts'
import { ApacheNode } from '../../harness/apache.ts'
import { SecuredWorld } from '../../harness/permissions/secured-world.ts'
import { runTrial, trialUsers } from '../../harness/permissions/trial.ts'
import type { TrialResult } from '../../harness/permissions/trial.ts'
import { securedSettings } from '../../harness/permissions/users.ts'
import { freePorts } from '../../harness/processes.ts'
import { compareAuthorizers } from './authorizer-twin.ts'

test('StandardAuthorizer decides random cases as we do', async ({ annotate }) => {
  await annotate(await compareAuthorizers())
})

test(
  'Apache Kafka allows and refuses each API as we do',
  { tags: 'long' },
  async ({ annotate }) => {
    const theirs = await trialOfApache()
    expectEqual('where Apache Kafka does not follow the table', theirs.problems, [])
    const ours = await new SecuredWorld().trial()
    expectEqual('where Highwater does not follow the table', ours.problems, [])
    const shared = [...ours.outcomes].filter(([title]) => theirs.outcomes.has(title))
    await annotate(`${shared.length} requests`)
    const differences = shared
      .filter(([title, outcome]) => theirs.outcomes.get(title) !== outcome)
      .map(([title, outcome]) => `${title}: ${outcome}, Apache ${theirs.outcomes.get(title)}`)
    expectEqual('differences', differences, [])
  },
)

async function trialOfApache(): Promise<TrialResult> {
  const ports = await freePorts(4)
  const at = (index: number): string => `127.0.0.1:${ports[index]}`
  const listeners = { PLAINTEXT: at(0), CONTROLLER: at(1), USERS: at(2), CONTROLLERUSERS: at(3) }
  const node = await ApacheNode.create({
    ...securedSettings(listeners, [...trialUsers.keys()]),
    'controller.quorum.voters': `1@${listeners.CONTROLLER}`,
  })
  try {
    await node.start()
    return await runTrial(nodeIo(), listeners)
  } finally {
    await node.kill()
  }
}
