import { expect, test } from 'vitest'
import { failureOf, LogWorld } from '../log-world.fixture.ts'
import { openStorage } from '../../../src/libraries/replicated-log/storage/open.ts'

test.each([
  [{ format: 2 }, 'it has format 2'],
  [{ base: 'none' }, 'does not begin with the header of a log'],
])('a log whose header has %j does not open', (fields, words) =>
  LogWorld.with(1, async (world) => {
    await failureOf(openStorage(world.client(), 'log', {}, { base: 0, ...fields } as never))
    expect(await failureOf(world.openLog())).toMatchObject({
      code: 'UNSUITABLE',
      message: expect.stringContaining(words),
    })
  })(),
)
