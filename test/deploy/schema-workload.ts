/** Registers new schemas at all nodes at once, and checks that each keeps an id of its own. */
import assert from 'node:assert/strict'

import type { HighwaterCluster } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { PATIENCE_MS, Repeater } from './workload.ts'
import type { Workload } from './workload.ts'

interface Version {
  readonly subject: string
  readonly id: number
  readonly schema: string
}

export class SchemaWorkload implements Workload {
  readonly #urls: readonly string[]
  readonly #writer = new Repeater(() => Promise.all(this.#urls.map(() => this.#register())))
  readonly #confirmed: Version[] = []
  #subjectCount = 0
  #requestCount = 0

  constructor({ nodes }: HighwaterCluster) {
    this.#urls = nodes.map((node) => `http://${node.properties.get('schema.registry.listener')}`)
  }

  get summary(): string {
    return `${this.#confirmed.length} schemas with as many ids, in ${this.#requestCount} requests`
  }

  resume(): Promise<void> {
    return this.#writer.start()
  }

  async pauseAndCheck(): Promise<void> {
    await this.#writer.stop()
    const ids = new Set(this.#confirmed.map(({ id }) => id))
    assert.equal(ids.size, this.#confirmed.length, 'no schema id is given out twice')
    for (const url of this.#urls) {
      const list = () => request<Version[]>(`${url}/schemas`)
      const listed = await eventually(`the schemas of ${url}`, list, PATIENCE_MS)
      assert.deepEqual(linesOf(listed), linesOf(this.#confirmed))
    }
  }

  close(): Promise<void> {
    return this.#writer.stop()
  }

  /** As a client does, it sends the same schema to the next node after any error. */
  async #register(): Promise<void> {
    const subject = `subject_${this.#subjectCount++}`
    const schema = JSON.stringify({ type: 'fixed', name: subject, size: 1 })
    const send = (): Promise<{ id: number }> => {
      const url = this.#urls[this.#requestCount++ % this.#urls.length]
      return request(`${url}/subjects/${subject}/versions`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ schema }),
      })
    }
    const { id } = await eventually(`an id for ${subject}`, send, PATIENCE_MS)
    this.#confirmed.push({ subject, id, schema })
  }
}

async function request<T>(url: string, options?: RequestInit): Promise<T> {
  const response = await fetch(url, options)
  const text = await response.text()
  assert(response.ok, text)
  return JSON.parse(text) as T
}

function linesOf(versions: readonly Version[]): string[] {
  return versions.map(({ subject, id, schema }) => `${id} ${subject} ${schema}`).toSorted()
}
