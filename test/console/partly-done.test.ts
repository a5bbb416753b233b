/** A change that fails halfway tells what it has done. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { createUser, deleteUser, setPassword } from '../../src/operations/console/access/users.ts'
import type { Context } from '../../src/operations/console/core/endpoint.ts'
import { TestClient } from '../harness/client.ts'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

const kafka = await startTestCluster({
  brokers: 1,
  http: true,
  topics: { orders: { partitions: 2 } },
})
afterAll(() => kafka.close())
await kafka.topic('orders').seed([{ partition: 0, value: 'a' }])
const origin = kafka.broker(1).httpUrl ?? ''

async function post(path: string, query: object): Promise<Record<string, unknown>> {
  const headers = { Origin: origin, 'Content-Type': 'application/json' }
  const request = { method: 'POST', headers, body: JSON.stringify(query) }
  const response = await fetch(`${origin}/console/${path}`, request)
  return { status: response.status, ...((await response.json()) as object) }
}

async function expectPart(name: string, query: object, done: string): Promise<void> {
  const error = expect.stringMatching(`^Cannot .*${done}$`)
  expect(await post(`change/${name}`, query)).toEqual({ status: 400, error, done })
  expect(await (await fetch(`${origin}/api/events`)).text()).toContain(JSON.stringify(done))
}

/** The first request that changes a password passes, and the second gets no answer. */
function loseSecondAnswer(): void {
  kafka.answer('AlterUserScramCredentials', {}, { delayMs: 1 })
  kafka.answer('AlterUserScramCredentials', {}, { disconnect: true })
}

function hw(line: string) {
  return highwater([...line.split(' '), '-b', kafka.bootstrap])
}

test('a setting', { tags: 'ci' }, async () => {
  const query = { topics: ['orders', 'gone'], key: 'retention.ms', value: '1d' }
  await expectPart('configure', query, 'Set retention.ms=86400000 on orders')
  const refused = await post('change/configure', { ...query, topics: ['gone', 'lost'] })
  expect(refused).toEqual({ status: 400, error: expect.any(String) })
})

test('a move of offsets', { tags: 'ci' }, async () => {
  await hw('group reset-offsets billing -t orders --to start --execute')
  const moves = [
    { topic: 'orders', partition: 0, current: 0, offset: 1 },
    { topic: 'orders', partition: 9, current: null, offset: 1 },
  ]
  const done = 'Moved the offsets of group "billing" in 1 partition of orders'
  await expectPart('moveOffsets', { group: 'billing', moves }, done)
})

test('a purge, but only of the topic that the preview saw', { tags: 'ci' }, async () => {
  const { topicId } = await post('ask/planDeletion', { topic: 'orders' })
  const cuts = [0, 1].map((partition) => ({ partition, start: 0, end: 1, newStart: 1 }))
  expect(await post('change/purge', { topic: 'orders', topicId: 'earlier', cuts })).toEqual({
    status: 400,
    error: expect.stringContaining('created again since the preview'),
  })
  const done = 'Purged up to 1 record in 1 partition of orders'
  await expectPart('purge', { topic: 'orders', topicId, cuts }, done)
})

test('a password that only one mechanism has is shown, with settings for that one', async () => {
  const form = { name: 'shop', password: '', produce: '', consume: '', groups: '' }
  // The node's own console does not pass the gateway that loses the answers.
  const client = new TestClient(kafka.bootstrap, WAIT_MS)
  onTestFinished(() => client.close())
  const context = { client } as unknown as Context
  await createUser.run(context, { ...form, transactionalIds: '' })
  loseSecondAnswer()
  const { done, secrets } = await setPassword.run(context, form)
  expect(done).toMatch(/works with SCRAM-SHA-256, but SCRAM-SHA-512 may be as before/)
  expect(String(secrets)).toMatch(/^Password,[\w-]{32},[^]*mechanism=SCRAM-SHA-256/)

  const file = join(temporaryFolder('user'), 'shop.properties')
  loseSecondAnswer()
  const { code, stdout, stderr } = await hw(`user update shop --generate --client-config ${file}`)
  expect([code, stdout]).toEqual([1, expect.stringMatching(/^[\w-]{32}\n$/)])
  expect(stderr).toContain('SCRAM-SHA-512 may be as before')
  expect(readFileSync(file, 'utf8')).toMatch(new RegExp(`=SCRAM-SHA-256\n.*${stdout.trim()}`))

  loseSecondAnswer()
  await expect(deleteUser.run(context, form)).rejects.toMatchObject({
    done: "Deleted the SCRAM-SHA-256 password of user 'shop'",
  })
})
