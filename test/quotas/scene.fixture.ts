/** Simulated nodes with the topic `topic`, and users who may do everything but act as a node. */
import { expect } from 'vitest'
import { buildBatch } from '#kafka/records'
import type { NodeConnection } from '#kafka/rpc'
import type { Settings } from '../harness/broker.ts'
import { ask, errorsIn, grant, valuesIn } from '../harness/permissions/requests.ts'
import type { Fields } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'
import { entryOf } from './entries.fixture.ts'
import type { Names } from './entries.fixture.ts'

export class Scene extends SecuredWorld {
  readonly clock = this.io.clock

  /** Sends a request as the administrator, and waits until all nodes know the result. */
  async change(api: string, fields: Fields): Promise<void> {
    const admin = await this.admin()
    expect(errorsIn(await ask(admin, api, { validateOnly: false, ...fields }))).toEqual([])
    admin.close()
    await this.sleep(1_000)
  }

  setQuota(names: Names, key: string, value: number | null): Promise<void> {
    return this.change('AlterClientQuotas', entryOf(names, key, value))
  }

  /** The simulated time that `work` takes, rounded to seconds. */
  async seconds(work: () => Promise<unknown>): Promise<number> {
    const startMs = this.clock.monotonicMs()
    await work()
    return Math.round((this.clock.monotonicMs() - startMs) / 1000)
  }
}

export function inScene(work: (scene: Scene) => Promise<void>, settings: Settings = {}) {
  return (): Promise<void> => {
    const scene = new Scene()
    return scene.run(async () => {
      await scene.start(1, settings)
      await scene.change('CreateTopics', {})
      await scene.change('CreateAcls', {
        creations: [grant('*', 'ALL TOPIC'), grant('*', 'ALL GROUP')],
      })
      await work(scene)
    })
  }
}

export const throttleOf = (response: unknown): number =>
  Number(valuesIn(response, /^throttleTimeMs$/)[0])

export const batchOf = (sizeBytes: number): Buffer =>
  buildBatch([{ key: null, value: Buffer.alloc(sizeBytes) }])

/** Produces `count` batches one after the other, ignoring throttle times. Returns the last one. */
export async function produce(
  client: NodeConnection,
  sizeBytes: number,
  count = 1,
  fields: Fields = {},
): Promise<number> {
  let response: unknown
  for (let index = 0; index < count; index++) {
    response = await ask(
      client,
      'Produce',
      { records: batchOf(sizeBytes), transactionalId: null, ...fields },
      12,
    )
    expect(errorsIn(response)).toEqual([])
  }
  return throttleOf(response)
}

/** Fetches from offset 0. */
export async function fetch(client: NodeConnection, fields: Fields = {}) {
  const response = await ask(client, 'Fetch', fields, 12)
  expect(errorsIn(response)).toEqual([])
  const [records] = valuesIn(response, /^records$/) as Buffer[]
  const [sessionId] = valuesIn(response, /^sessionId$/)
  return { sizeBytes: records?.length ?? 0, throttleMs: throttleOf(response), sessionId }
}
