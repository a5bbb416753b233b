/** What an operator may change in a log without its program. `test/cli/log.test.ts` has the commands. */
import { expect, test } from 'vitest'
import { createTopic, deleteTopics } from '#client/admin'
import { ReplicatedLog } from '#libraries/replicated-log'
import {
  deleteLog,
  describeLog,
  findLog,
  operateLog,
  planTopicTrim,
  statusesOf,
} from '#libraries/replicated-log/inspect'
import { openStorage } from '../../../src/libraries/replicated-log/storage/open.ts'
import { fill } from '../history-suite.fixture.ts'
import { codeOf, failureOf, LogWorld } from '../log-world.fixture.ts'

test(
  "a trim of a log's topic is judged by the log's offsets, and refused while the log is elsewhere",
  LogWorld.with(1, async (world) => {
    const client = world.client()
    const storage = await openStorage(world.client(), 'log', {}, { base: 100 })
    await new ReplicatedLog(storage).saveSnapshot({
      offset: 100,
      data: Buffer.from('{"items":[]}'),
    })
    const list = await world.openList({ keepChangesMs: Infinity })
    await fill(list, 'abc')
    await list.close()
    const planFor = (newStart: number, topic = 'log') =>
      planTopicTrim(client, topic, [{ partition: 0, newStart }])
    expect(await planFor(2)).toMatchObject({
      plan: { newStart: 102, freedBytes: 0 },
      refusal: null,
    })
    expect((await planFor(3))?.refusal).toContain('only the offsets before 102')
    expect(await planFor(1, 'log.meta')).toBeNull()
    const own = new TypeError('a bug of the caller')
    await expect(operateLog(client, 'log', () => Promise.reject(own))).rejects.toBe(own)

    await storage.header.change({ state: 'left', id: 'move', path: '/new', batchBytesMax: 1 })
    expect(await failureOf(operateLog(client, 'log', (log) => log.trim(102)))).toMatchObject({
      code: 'UNSUITABLE',
      message: expect.stringContaining('/new'),
    })
    expect(await planFor(2)).toMatchObject({ plan: null, refusal: expect.stringContaining('/new') })
    expect(await statusesOf(client, [await findLog(client, 'log')])).toMatchObject([
      { state: 'moved', start: 100 },
    ])
  }),
)

test(
  'only a log is found by its own name, and only a whole one is described',
  LogWorld.with(1, async (world) => {
    const client = world.client()
    await (await world.openList()).close()
    await createTopic(client, { name: 'plain', partitions: 1, configs: {} })
    await world.sleep(100)
    for (const name of ['none', 'plain'])
      expect((await failureOf(findLog(client, name))).message).toContain("'highwater log list'")
    expect((await failureOf(findLog(client, 'log.meta'))).message).toContain('belongs to')

    const owner = await findLog(client, 'log')
    await (await openStorage(world.client(), 'log', {})).retention.holdForDispute()
    expect(await deleteLog(client, owner, () => Promise.resolve(false))).toBe(false)
    const unproven = { ...owner, isProven: false }
    expect(await codeOf(deleteLog(client, unproven, () => Promise.resolve(true)))).toBe(
      'NOT_ALLOWED',
    )
    expect(await statusesOf(client, [owner])).toMatchObject([{ state: 'diverged' }])

    await deleteTopics(client, [{ name: 'log' }])
    await world.sleep(100)
    expect(await statusesOf(client, [owner])).toMatchObject([{ state: 'unknown' }])
    const rest = await findLog(client, 'log')
    expect(
      (await failureOf(describeLog(client, rest, { from: null, count: 1 }))).message,
    ).toContain('highwater log delete log')
  }),
)
