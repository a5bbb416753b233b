/** Reading while the log changes under the reader, in simulated time. */
import { expect, test } from 'vitest'
import { inWorld } from '../../queue/queue-world.fixture.ts'
import type { QueueWorld } from '../../queue/queue-world.fixture.ts'
import { deleteAllRecords } from '../../../src/libraries/queue/rows-suite.fixture.ts'
import { FetchLoop } from '../../../src/client/consumer/fetch-loop.ts'
import type { Wait } from '../../../src/client/consumer/fetch-loop.ts'

function read(world: QueueWorld, from: number, to: number | null) {
  const [values, warnings, waits] = [[] as string[], [] as string[], new Set<Wait['cause']>()]
  const stop = new AbortController()
  const ended = new FetchLoop(world.client(), [{ topic: 'q', partition: 0, from, to }], {
    isolation: 'read_committed',
    signal: stop.signal,
    take: async ({ records }) => {
      values.push(...records.map(({ value }) => String(value)))
      return null
    },
    warn: (message) => void warnings.push(message),
    onWait: (all) => all.forEach(({ cause }) => waits.add(cause)),
  }).run()
  return { values, warnings, waits, stop, ended }
}

test(
  'a reader passes over deleted records with a warning, and refuses an offset behind the end',
  inWorld(async (world) => {
    await world.open('q')
    for (const value of 'ab') await world.produce('q', value)
    await deleteAllRecords(world.client(), 'q')
    await world.produce('q', 'c')
    const late = read(world, 0, 3)
    await late.ended
    expect([late.values, late.warnings]).toEqual([
      ['c'],
      ['q-0: offsets 0 to 1 are gone; going on at offset 2'],
    ])
    await expect(read(world, 9, 10).ended).rejects.toThrow('behind the end of the log')
  }),
)

test(
  'a reader says why it waits only after a while, and goes on after a restart of the broker',
  inWorld(async (world) => {
    await world.open('q')
    await world.produce('q', 'a')
    const { values, warnings, waits, stop, ended } = read(world, 0, null)
    await world.sleep(1_500)
    expect([...waits]).toEqual([])
    await world.sleep(2_000)
    expect([...waits]).toEqual(['end of log'])
    world.node(1).kill()
    await world.sleep(2_000)
    await world.start(1)
    await world.produce('q', 'b')
    await world.until(() => values.length > 1)
    stop.abort()
    await ended
    expect([values, warnings, waits.has('no leader')]).toEqual([['a', 'b'], [], true])
  }),
)
