import { expect, test, vi } from 'vitest'
import { filesWith, MARK } from '../../harness/traces.ts'
import { inWorld } from '../queue-world.fixture.ts'
import { SharedState } from '../../../src/libraries/queue/state/shared-state.ts'
import { JobStore } from '../../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { readSizeLimits } from '../../../src/libraries/queue/storage/setup.ts'
import { LeaderClocks } from '../../../src/libraries/queue/worker/leader-clocks.ts'
import { QueueAdmin } from '../../../src/libraries/queue/admin/queue-admin.ts'

test.for([
  ['waiting', 0],
  ['delayed', 500],
] as const)('a damaged batch among the %s jobs counts as a job', ([list, delayMs]) =>
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    await queue.add(MARK, { id: 'damaged', delayMs })
    await queue.add('sound', { id: 'sound', delayMs })
    const { io, machine } = world.node(1)
    const [path = ''] = filesWith(io.disk, '/data').filter((it) => it.endsWith('.log'))
    machine.volume.flipBit(path, io.disk.readFile(path).indexOf(MARK), 3)
    expect(await queue.counts()).toEqual({ waiting: 0, delayed: 0, dead: 0, [list]: 2 })
  })(),
)

test.for([
  ['clock probes', 'delayed'],
  ['duplicates', 'delayed'],
  ['duplicates', 'waiting'],
] as const)('%s that arrive during a count are not subtracted from the %s jobs', ([kind, list]) =>
  inWorld(async (world) => {
    const [queue, client, layout] = [await world.open('q'), world.client(), layoutOf('q')]
    const add = (id: string) => queue.add('', { id, delayMs: list === 'delayed' ? 1e6 : 0 })
    for (const id of ['a', 'b', 'c']) await add(id)
    const store = new JobStore(client, layout, await readSizeLimits(client, layout))
    const shared = new SharedState(client, layout)
    const readPart = shared.readPart.bind(shared)
    await shared.load()
    const summary = await shared.summary()
    vi.spyOn(shared, 'summary').mockResolvedValue(summary)
    // This call lies between the counting of the records and their reading.
    const between = vi.spyOn(shared, 'readPart').mockImplementationOnce(async () => {
      await (kind === 'duplicates' ? add('a') : new LeaderClocks(store).measureSkewMs(1))
      return readPart()
    })
    expect(await new QueueAdmin(client, layout, shared).status()).toMatchObject({ [list]: 3 })
    expect([between.mock.calls.length, await world.countRecords('q', 'q.delayed')]).toEqual([1, 4])
  })(),
)
