import { expect, test } from 'vitest'
import { filesWith, MARK } from '../../../test/harness/traces.ts'
import { inWorld } from '../queue-world.fixture.ts'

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
