import { expect, onTestFinished, test, vi } from 'vitest'
import { alterConfigs, describeTopicConfigs } from '../../client/admin/index.ts'
import { inWorld } from '../queue-world.fixture.ts'
import { findUnflushedTopics, turnOnFlushing } from './flush.ts'

test(
  'the first own id warns of a topic that is set not to flush',
  inWorld(async (world) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    await world.open('q')
    const off = { name: 'flush.before.ack', value: 'false' }
    await alterConfigs(world.client(), { kind: 'topic', name: 'q.delayed' }, [off], false)
    await world.sleep(100)
    const queue = await world.open('q')
    await queue.add(1)
    expect(warn).not.toHaveBeenCalled()
    for (const id of ['a', 'b']) await queue.add(1, { id })
    expect(warn.mock.calls.map(([message]) => message)).toEqual([
      expect.stringContaining('set topic q.delayed flush.before.ack=true'),
    ])
  }),
)

test(
  'where brokers lack flush.before.ack, topics get flush.messages=1, or a warning without the ACL',
  inWorld(async (world) => {
    await world.open('q')
    const asOnApache = async () => {
      await world.sleep(100)
      const configs = await describeTopicConfigs(world.client(), ['q'], ['flush.messages'])
      return findUnflushedTopics(['q'], configs)
    }
    const warnings: string[] = []
    for (const user of ['alice', undefined]) {
      await turnOnFlushing(world.client(user), await asOnApache(), (_, it) => warnings.push(it))
      expect(warnings).toEqual([expect.stringContaining('set topic q flush.messages=1')])
    }
    expect(await asOnApache()).toEqual([])
  }),
)
