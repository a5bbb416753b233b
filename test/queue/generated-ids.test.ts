import { expect, test } from 'vitest'
import { failureOf, inWorld, listOf } from './queue-world.fixture.ts'

test(
  'get rejects for a generated id, and never says null of its waiting job',
  inWorld(async (world) => {
    const queue = await world.open('q')
    await queue.add('')
    await world.produce('q', '""')
    const generated = await listOf(queue.jobs('waiting'))
    const failures = await Promise.all(generated.map(({ id }) => failureOf(queue.get(id))))
    const refusal = { code: 'UNSUITABLE', message: expect.stringContaining('add(value, { id })') }
    expect(failures).toMatchObject([refusal, refusal])

    const lookalike = await queue.add('', { id: `${'a'.repeat(22)}.1` })
    expect(await queue.get(lookalike)).toMatchObject({ state: 'waiting' })
    for (const id of ['unknown', 'order-1@2']) expect(await queue.get(id)).toBeNull()
  }),
)
