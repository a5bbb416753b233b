import { expect, test } from 'vitest'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import { LogError } from '#storage/log'
import { commitMoves } from '../../../src/client/groups/moves.ts'
import { inWorld } from '../../queue/queue-world.fixture.ts'

test(
  'a move of offsets whose flush fails counts as done, with a warning',
  inWorld(async (world) => {
    await world.open('q')
    const client = world.client()
    const moves = [{ topic: 'q', partition: 0, current: null, offset: 0, error: null }]
    const warnings: string[] = []
    const move = () =>
      commitMoves(client, { group: 'g', kind: 'classic' }, moves, (it) => warnings.push(it))
    expect([await move(), warnings]).toEqual([moves, []])

    const { logs } = world.node(1).running
    for (const log of logs.opened()) {
      if (log.topic === OFFSETS_TOPIC)
        log.flush = () => Promise.reject(new LogError('FAILED', 'broken'))
    }
    expect(await move()).toEqual(moves)
    expect(warnings).toEqual([
      expect.stringMatching(/may take back .* broker 1.*KAFKA_STORAGE_ERROR/),
    ])
  }),
)
