/** Writers that count every answer. A usual client would retry NOT_ENOUGH_REPLICAS, and so hide it. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'

import { errorName } from '#kafka/protocol'
import type { TestClient } from '../../harness/client.ts'
import { eventually } from '../../harness/eventually.ts'

const PAUSE_MS = 10
const PATIENCE_MS = 240_000
const LARGE = 'x'.repeat(500_000)

export class Load {
  /** How often each error code came, `NONE` among them, or `no answer`. */
  readonly #answers = new Map<string, number>()
  readonly #client: TestClient
  readonly #acknowledged: Map<string, string[]>
  readonly #writers: Promise<void>[]
  #isStopped = false

  /** Starts one writer for partition 0 of each topic. */
  constructor(client: TestClient, topics: readonly string[], pauseMs = PAUSE_MS) {
    this.#client = client
    this.#acknowledged = new Map(topics.map((topic) => [topic, []]))
    this.#writers = Array.from(this.#acknowledged, async ([topic, values]) => {
      while (!this.#isStopped) {
        const value = crypto.randomUUID()
        if (await this.#write(topic, value)) values.push(value)
        await sleep(pauseMs)
      }
    })
  }

  get summary(): string {
    return Array.from(this.#answers, ([name, count]) => `${name}: ${count}`).join(', ')
  }

  /** Writes that found too few replicas in sync, before or after the append. */
  get refusedCount(): number {
    const refusals = [...this.#answers].filter(([name]) => name.startsWith('NOT_ENOUGH_REPLICAS'))
    return refusals.reduce((sum, [, count]) => sum + count, 0)
  }

  /** Adds this much to each topic. */
  async addBacklog(sizeBytes: number): Promise<void> {
    for (const topic of this.#acknowledged.keys()) {
      for (let written = 0; written < sizeBytes; written += LARGE.length) {
        const write = async () => (await this.#write(topic, LARGE)) || undefined
        await eventually(`a backlog in ${topic}`, write, PATIENCE_MS)
      }
    }
  }

  /** Waits until every topic has taken another write. */
  async whenWriting(): Promise<void> {
    for (const [topic, values] of this.#acknowledged) {
      const before = values.length
      await eventually(
        `a write to ${topic}`,
        () => values.length > before || undefined,
        PATIENCE_MS,
      )
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#writers)
  }

  async checkNothingIsLost(): Promise<void> {
    for (const [topic, values] of this.#acknowledged) {
      const stored = new Set(await this.#client.read(topic))
      assert.equal(values.filter((value) => !stored.has(value)).length, 0, `Lost in ${topic}`)
    }
  }

  async #write(topic: string, value: string): Promise<boolean> {
    const answer = await this.#client.write(topic, value).then(errorName, () => 'no answer')
    this.#answers.set(answer, (this.#answers.get(answer) ?? 0) + 1)
    return answer === 'NONE'
  }
}
