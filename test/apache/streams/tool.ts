/** `kafka-streams-groups` and the other tools, on the group of Counter.java. */
import { expect, expectEqual } from '../../clients/records.ts'
import { eventually } from '../../harness/eventually.ts'
import { columns, lines } from '../tools/tools.ts'
import type { Tools } from '../tools/tools.ts'
import { BY_WORD, CHANGELOG, GROUP, PARTITIONS, WORDS } from './application.ts'
import type { Application } from './application.ts'

const OF_GROUP = ['--group', GROUP]
const ROW = RegExp(`^${GROUP} `)
const RESET = ['--reset-offsets', '--input-topic', WORDS, '--to-offset', '2', '--execute']

/** The type that `kafka-groups` gives the group. */
export async function typeOfGroup(tools: Tools): Promise<string | undefined> {
  return columns(await tools.run('groups', ['--list']), ROW)[1]
}

/** The group must be at rest, with standby tasks. */
export async function checkRunningGroup(application: Application): Promise<void> {
  const { tools } = application
  const { members } = await application.describe()
  expectEqual('its type', await typeOfGroup(tools), 'Streams')
  const listed = await tools.run('streamsGroups', ['--list', '--state'])
  expectEqual('the list', columns(listed, ROW), [GROUP, 'Stable'])
  const state = await run(tools, '--describe', '--state')
  expectEqual('its state', columns(state, ROW).slice(-2), ['Stable', String(members.length)])

  const described = await run(tools, '--describe', '--members', '--verbose')
  for (const { memberId, processId, clientId, assignment } of members) {
    const row = columns(described, RegExp(memberId)).join(' ')
    const tasks = (['active', 'standby'] as const).flatMap((role) =>
      assignment[`${role}Tasks`].map((one) => `${one.subtopologyId}:[${one.partitions.join()}]`),
    )
    const lacking = [processId, clientId, ...tasks].filter((part) => !row.includes(part))
    expectEqual(`what this row lacks: ${row}`, lacking, [])
  }
  const lags = lines(await run(tools, '--describe', '--offsets')).filter((line) => ROW.test(line))
  const ofWords = lags.filter((line) => RegExp(` ${WORDS} +\\d+ +\\d+`).test(line))
  expect('each partition has a lag', ofWords.length === PARTITIONS, lags)

  expect('no reset while it runs', /is inactive/.test(await attempt(tools, ...RESET)))
  expect('no deletion while it runs', /not EMPTY/.test(await attempt(tools, '--delete')))
  await checkInternalTopics(tools)
}

/** The group must have offsets, and no members. */
export async function resetAndDelete(application: Application): Promise<void> {
  const { tools } = application
  const offsets = async () =>
    [...(await application.offsets())].flatMap(([name, at]) => (name.startsWith(WORDS) ? at : []))
  expectEqual('its state', (await application.describe()).groupState, 'Empty')
  await run(tools, ...RESET)
  expectEqual('the offsets after a reset', await offsets(), Array(PARTITIONS).fill(2))
  await run(tools, '--delete-offsets', '--all-input-topics')
  expectEqual('the offsets after their deletion', await offsets(), Array(PARTITIONS).fill(-1))

  const said = await run(tools, '--delete', '--delete-all-internal-topics')
  expect('the deletion succeeds', /streams groups \('counter'\) was successful/.test(said), said)
  expectEqual('the list', lines(await tools.run('streamsGroups', ['--list'])), [])
  expectEqual(
    'the offsets of the group',
    [...new Set((await application.offsets()).values())],
    [-1],
  )
  await eventually('the internal topics to go', async () => {
    const topics = lines(await tools.run('topics', ['--list']))
    return topics.some((name) => name.startsWith(`${GROUP}-`)) ? undefined : true
  })
}

/** The broker has made them, with the application's settings. */
async function checkInternalTopics(tools: Tools): Promise<void> {
  const policies = { [BY_WORD]: 'delete', [CHANGELOG]: 'compact' }
  for (const [topic, policy] of Object.entries(policies)) {
    const text = await tools.run('topics', ['--describe', '--topic', topic])
    const wanted = `PartitionCount: ${PARTITIONS}\\s+ReplicationFactor: 3\\s.*cleanup.policy=${policy}`
    expect(`${topic} has ${wanted}`, RegExp(wanted).test(text), text)
  }
}

function run(tools: Tools, ...args: string[]): Promise<string> {
  return tools.run('streamsGroups', [...OF_GROUP, ...args])
}

/** Returns all that the tool prints. */
async function attempt(tools: Tools, ...args: string[]): Promise<string> {
  const { stdout, stderr } = await tools.attempt('streamsGroups', [...OF_GROUP, ...args])
  return stdout + stderr
}
