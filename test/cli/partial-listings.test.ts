/** Commands show what they know and mark the rest, on a cluster that several teams share. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startTeams } from '../harness/teams.ts'
import type { Commands, Teams } from '../harness/teams.ts'

let teams: Teams

async function ok(line: string, stdin?: string): Promise<string> {
  const { code, stdout, stderr } = await teams.admin(line, stdin)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

async function json(user: Commands, line: string): Promise<unknown> {
  const { code, stdout } = await user(`${line} --format json`)
  return { code, ...(JSON.parse(stdout) as object) }
}

beforeAll(async () => {
  teams = await startTeams()
  await ok('produce ours', 'a\nb\n')
  await ok('produce theirs', 'a\n')
  await ok('group reset-offsets ours -t ours --to start --execute')
  await ok('group reset-offsets theirs -t theirs --to start --execute')
  await ok('acl create --allow User:alice --operation All --topic ours --group ours')
  await ok('acl create --allow User:alice --operation Describe --cluster --topic theirs')
})
afterAll(() => teams.stop())

describe('what belongs to another team hides nothing else', () => {
  const refusal = expect.stringContaining('GROUP_AUTHORIZATION_FAILED') as unknown

  it('in group list --lag', async () => {
    expect(await json(teams.alice, 'group list --lag')).toMatchObject({
      code: 0,
      groups: [
        { group: 'ours', lag: 2 },
        { group: 'theirs', lag: null, outOfRange: null, failure: refusal },
      ],
    })
    expect((await teams.alice('group list --lag')).stdout).toMatch(/^theirs .* unknown +-$/m)
  })

  it('in group describe', async () => {
    const { code, stdout, stderr } = await teams.alice('group describe ours theirs')
    expect([code, stdout, stderr]).toEqual([1, expect.stringContaining('Group ours'), refusal])
  })

  it('in topic describe', async () => {
    expect(await json(teams.alice, 'topic describe')).toMatchObject({
      code: 0,
      topics: [
        { name: 'ours', configs: {} },
        { name: 'theirs', configs: null, partitions: [{ end: 1 }] },
      ],
    })
    expect(await json(teams.alice, 'topic describe hidden ours')).toMatchObject({
      code: 1,
      topics: [{ name: 'ours' }],
    })
  })

  it('in topic list, whose sizes need a right on the cluster', async () => {
    const acl = '--allow User:alice --operation Describe --cluster'
    await ok(`acl delete ${acl}`)
    const { code, stdout, stderr } = await teams.alice('topic list')
    await ok(`acl create ${acl}`)
    expect([code, stderr]).toEqual([0, expect.stringContaining('CLUSTER_AUTHORIZATION_FAILED')])
    expect(stdout).toMatch(/^ours +1 +1 +unknown +unknown$/m)
  })

  it('in the answer to a misspelt topic, which names no hidden one', async () => {
    await ok('topic create secrets')
    const { stderr } = await teams.alice('topic describe ourz secretz')
    expect(stderr).toContain("Did you mean topic 'ours', not 'ourz'?")
    const hidden = await teams.alice('topic describe ours secretz')
    expect(hidden.stderr).toContain('secretz')
    expect(hidden.stderr).not.toContain('secrets')
    await ok('topic delete secrets')
  })

  it('in txn hanging', async () => {
    const { code, stdout, stderr } = await teams.alice('txn hanging')
    expect([code, stdout]).toEqual([1, 'No transaction hangs in 1 partitions\n'])
    expect(stderr).toContain('producers of theirs-0')
  })

  it('in doctor, which names the group', async () => {
    const { stdout } = await teams.alice('doctor')
    expect(stdout).toMatch(/Not known:[^]*Offsets of groups: .*'theirs'/)
  })
})

it('a partition without a commit is no lag of 0, and a reset does not pass over it', async () => {
  await ok('topic create wide --partitions 3')
  await ok('produce wide --partition 0', 'a\n')
  await ok('produce wide --partition 1', 'b\nc\n')
  await ok('group reset-offsets half -t wide:0 --to end --execute')
  // Partition 2 is empty, so nothing in it can be unread.
  expect(await json(teams.admin, 'group describe half')).toMatchObject({
    groups: [
      { lag: 0, unknownLags: 1, partitions: [{ lag: 0 }, { lag: null, end: 2 }, { end: 0 }] },
    ],
  })
  expect(await ok('group list --lag')).toMatch(/^half .* 0\+ /m)
  expect(await json(teams.admin, 'group reset-offsets half --shift -1 --execute')).toMatchObject({
    code: 1,
    partitions: [{ offset: 0 }, { offset: null, error: 'NO_COMMITTED_OFFSET' }, { offset: 0 }],
  })
  await ok('group reset-offsets half --to start --execute')
  expect(await ok('group describe half')).toContain('lag 3\n')
})

it('a user who may not read records gets a count of offsets, and is told so', async () => {
  await ok('produce sealed', 'a\nb\nc\n')
  await ok('acl create --allow User:alice --operation Describe --topic sealed')
  const { code, stdout, stderr } = await teams.alice('topic trim sealed --before -1 --format json')
  expect(stderr).toContain('counting offsets')
  expect([code, JSON.parse(stdout)]).toMatchObject([0, { partitions: [{ newStart: 2 }] }])
})
