/** @module-tag ci */
import { expect, it } from 'vitest'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import { SharedState } from '../../../src/libraries/queue/state/shared-state.ts'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { META } from '../../../src/libraries/replicated-log/storage/topics.ts'
import { DEFAULT_SNAPSHOT_BYTES } from '../../../src/libraries/state-machine/definition.ts'
import { inWorld } from '../queue-world.fixture.ts'

it(
  'a close finishes the snapshot that its last change has made due, and reports nothing',
  inWorld(async (world) => {
    await world.open('q')
    const problems: string[] = []
    const program = { report: (error: Error) => void problems.push(error.message), warn() {} }
    const layout = layoutOf('q')
    const state = new SharedState(world.client(), layout, program)
    await state.commit('claim', { jobs: [] })
    const client = world.client()
    const partitions = await partitionsOf(client, [`${layout.state}.meta`], [META.manifests])
    const snapshotCount = async () =>
      [...(await listStartAndEndOffsets(client, partitions)).values()][0]?.end ?? NaN
    const countBefore = await snapshotCount()
    const fields = { jobs: [], padding: 'x'.repeat(2 ** 19) }
    for (let bytes = 0; bytes < DEFAULT_SNAPSHOT_BYTES; bytes += 2 ** 19)
      await state.commit('claim', fields)
    await state.close()
    expect(problems).toEqual([])
    expect(await snapshotCount()).toBe(countBefore + 1)
  }),
)
