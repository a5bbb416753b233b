import { expect, onTestFinished, test, vi } from 'vitest'
import { alterConfigs, describeTopicConfigs, turnOnFlushing } from '#client/admin'
import { inWorld } from '../queue-world.fixture.ts'

test(
  'opening warns of a topic that is set not to flush, until the advice is taken',
  inWorld(async (world) => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    await world.open('q')
    for (const value of ['false', 'auto']) {
      const setting = { name: 'flush.before.ack', value }
      await alterConfigs(world.client(), { kind: 'topic', name: 'q.delayed' }, [setting], false)
      await world.sleep(100)
      await world.open('q')
      expect(warn.mock.calls.map(([message]) => message)).toEqual([
        expect.stringContaining('set topic q.delayed flush.before.ack=auto'),
      ])
    }
  }),
)

test(
  'where brokers lack flush.before.ack, topics get flush.messages=1, or a remedy without the ACL',
  inWorld(async (world) => {
    await world.open('q')
    const asOnApache = async (user?: string) => {
      await world.sleep(100)
      const configs = await describeTopicConfigs(world.client(), ['q'], ['flush.messages'])
      return turnOnFlushing(world.client(user), 'q', configs.get('q') ?? [])
    }
    expect(await asOnApache('alice')).toBe('flush.messages=1')
    expect([await asOnApache(), await asOnApache('alice')]).toEqual([null, null])
    const own = { name: 'flush.messages', value: '100' }
    await alterConfigs(world.client(), { kind: 'topic', name: 'q' }, [own], false)
    expect(await asOnApache()).toBe('flush.messages=1')
  }),
)
