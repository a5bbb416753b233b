/** Moves between the log dirs of node 1 (KIP-113), by `kafka-reassign-partitions`. */
import { createHash } from 'node:crypto'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, expectEqual } from '../../clients/records.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import { lines } from '../tools/tools.ts'
import { cordoning } from './cordons.ts'
import { placesOf, type DiskNode } from './nodes.ts'

/** Each has one partition. A move of the first is always finished, one of the second interrupted. */
const [FINISHED, INTERRUPTED] = ['move-finished', 'move-interrupted']
/** Several times what a move copies at once, so that a throttle can hold the rest back. */
const RECORDS = 3000
const RECORD_BYTES = 1000
const SLOW = ['--replica-alter-log-dirs-throttle', '10000']
const QUICK = ['--replica-alter-log-dirs-throttle', '50000000']
const THROTTLE_KEY = 'replica.alter.log.dirs.io.max.bytes.per.second'

export class Moves {
  readonly #node: DiskNode
  readonly #folder = temporaryFolder('moves')
  #planCount = 0
  /** Of all records. */
  #digest = ''
  /** Where {@link leave} has moved the one topic, and was moving the other. */
  #left = { finished: '', interrupted: '' }

  constructor(node: DiskNode) {
    this.#node = node
  }

  async write(): Promise<void> {
    const { tools } = this.#node
    const numbers = ['--num-records', String(RECORDS), '--record-size', String(RECORD_BYTES)]
    for (const topic of [FINISHED, INTERRUPTED]) {
      await tools.run('topics', ['--create', '--topic', topic, '--replica-assignment', '1'])
      await tools.run('producerPerformance', ['--topic', topic, ...numbers, '--throughput', '-1'])
    }
    this.#digest = await this.#read()
  }

  /** Executes a throttled plan, lifts the throttle, verifies, and executes the rollback plan. */
  async thereAndBack(): Promise<void> {
    const [from, to] = await this.#wayOf(FINISHED)
    const plan = this.#planFor(FINISHED, to)
    const printed = await this.#reassign(plan, '--execute', ...SLOW)
    const rollback = this.#file(lines(printed).find((line) => line.startsWith('{')) ?? '')
    await this.#expectCopying(FINISHED, from, to)
    const progress = await this.#reassign(plan, '--verify')
    expect('held back by the throttle', progress.includes('still in progress'), progress)
    expect('the throttle is set', await this.#isThrottled())
    await this.#finish(plan)
    expectEqual('moved', await placesOf(this.#node, FINISHED), [to])
    expect('the throttle is gone', !(await this.#isThrottled()))

    await this.#finish(rollback)
    expectEqual('moved back', await placesOf(this.#node, FINISHED), [from])
    expectEqual('the records', await this.#read(), this.#digest)
  }

  async intoCordon(): Promise<void> {
    const { tools } = this.#node
    const [from, to] = await this.#wayOf(FINISHED)
    await tools.run('configs', cordoning(this.#node, to))
    const args = [...this.#planFor(FINISHED, to), '--execute']
    const { stdout, stderr } = await tools.attempt('reassignments', args)
    await tools.run('configs', cordoning(this.#node, null))
    const printed = stdout + stderr
    expect(
      'refused',
      /Replica assignment is invalid|InvalidReplicaAssignment/.test(printed),
      printed,
    )
    expectEqual('not moved', await placesOf(this.#node, FINISHED), [from])
  }

  /** Finishes one move and begins another, for the other program to find. */
  async leave(): Promise<void> {
    const [, finished] = await this.#wayOf(FINISHED)
    await this.#finish(this.#planFor(FINISHED, finished))
    const [from, interrupted] = await this.#wayOf(INTERRUPTED)
    await this.#reassign(this.#planFor(INTERRUPTED, interrupted), '--execute', ...SLOW)
    await this.#expectCopying(INTERRUPTED, from, interrupted)
    this.#left = { finished, interrupted }
  }

  /** The folders of unfinished copies. */
  futures(): string[] {
    return this.#node.dirs.flatMap((dir) => readdirSync(dir)).filter((it) => it.endsWith('-future'))
  }

  /** Wants all records of what {@link leave} has left, before and after the end of its move. */
  async takeOver(): Promise<void> {
    const { finished, interrupted } = this.#left
    expectEqual('the records', await this.#read(), this.#digest)
    expectEqual('the moved replica', await placesOf(this.#node, FINISHED), [finished])
    await this.#finish(this.#planFor(INTERRUPTED, interrupted))
    expectEqual('the other replica', await placesOf(this.#node, INTERRUPTED), [interrupted])
    expectEqual('copies that are left', this.futures(), [])
    expectEqual('the records after the move', await this.#read(), this.#digest)
  }

  /** The log dir of the topic's replica, and the other one. */
  async #wayOf(topic: string): Promise<readonly [from: string, to: string]> {
    const [a, b] = this.#node.dirs
    return (await placesOf(this.#node, topic)).includes(a) ? [a, b] : [b, a]
  }

  async #expectCopying(topic: string, from: string, to: string): Promise<void> {
    await eventually(`a copy of ${topic}`, async () => {
      expectEqual('places', await placesOf(this.#node, topic), [from, `${to} (future)`].sort())
      return true
    })
  }

  async #finish(plan: readonly string[]): Promise<void> {
    await this.#reassign(plan, '--execute', '--additional', ...QUICK)
    await eventually('the end of the move', async () => {
      const printed = await this.#reassign(plan, '--verify')
      expect('completed', /replica .* completed successfully/.test(printed), printed)
      return true
    })
  }

  async #isThrottled(): Promise<boolean> {
    const args = ['--describe', '--entity-type', 'brokers', '--entity-name', '1']
    return (await this.#node.tools.run('configs', args)).includes(THROTTLE_KEY)
  }

  async #read(): Promise<string> {
    const records = await this.#node.tools.consume('move-.*', 2 * RECORDS)
    expectEqual('records', records.length, 2 * RECORDS)
    return createHash('sha256').update(records.join('\n')).digest('hex')
  }

  #reassign(plan: readonly string[], ...args: string[]): Promise<string> {
    return this.#node.tools.run('reassignments', [...plan, ...args])
  }

  #planFor(topic: string, dir: string): string[] {
    const partitions = [{ topic, partition: 0, replicas: [1], log_dirs: [dir] }]
    return this.#file(JSON.stringify({ version: 1, partitions }))
  }

  /** Returns the arguments that name the file. */
  #file(plan: string): string[] {
    const path = join(this.#folder, `plan-${this.#planCount++}.json`)
    writeFileSync(path, plan)
    return ['--reassignment-json-file', path]
  }
}
