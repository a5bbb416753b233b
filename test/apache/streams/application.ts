/** The instances of Counter.java, the words that they count, and the checks of their group and their results. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { present } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import * as kafka from '#kafka/protocol'
import { checkError } from '#client'
import { expect, expectEqual } from '../../clients/records.ts'
import type { Settings } from '../../harness/broker.ts'
import { produce, TestClient } from '../../harness/client.ts'
import { eventually } from '../../harness/eventually.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { eagerCleaning, fewCoordinators } from '../../harness/transactions.ts'
import { endOf, readCommitted } from '../exactly-once/common.ts'
import { lines, Tools } from '../tools/tools.ts'
import { Instance, PATIENCE_MS } from './instance.ts'

export const GROUP = 'counter'
export const PARTITIONS = 3
export const WORDS = 'words'
export const BY_WORD = `${GROUP}-by-word-repartition`
export const CHANGELOG = `${GROUP}-totals-changelog`
/** By subtopology, the topic that it reads. Only the second one has a store. */
const INPUTS = [WORDS, BY_WORD]
/** Enough for every partition of the repartition topic. It shares no factor with `PARTITIONS`. */
const VOCABULARY = 20

type Group = Decoded<typeof kafka.StreamsGroupDescribeResponse>['groups'][number]

/** For brokers that rebalance quickly, and that compact the group's records all the time. */
export function brokerSettings(sessionMs: number): Settings {
  return {
    ...eagerCleaning,
    ...fewCoordinators,
    'log.roll.ms': '5000',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
    'group.streams.initial.rebalance.delay.ms': '0',
    'group.streams.num.standby.replicas': '1',
    'group.streams.min.heartbeat.interval.ms': '500',
    'group.streams.heartbeat.interval.ms': '500',
    'group.streams.min.session.timeout.ms': String(sessionMs),
    'group.streams.session.timeout.ms': String(sessionMs),
    'group.streams.max.session.timeout.ms': String(sessionMs),
  }
}

export class Application {
  readonly tools: Tools
  readonly #client: TestClient
  readonly #settings: Settings
  readonly #folder = temporaryFolder('streams-state')
  readonly #instances = new Set<Instance>()
  readonly #stopped = new AbortController()
  #feeding: Promise<void> | null = null

  private constructor(bootstrap: string, transactionMs: number) {
    this.tools = new Tools(bootstrap)
    this.#client = new TestClient(bootstrap, 10_000)
    this.#settings = {
      'bootstrap.servers': bootstrap,
      'application.id': GROUP,
      'group.protocol': 'streams',
      'processing.guarantee': 'exactly_once_v2',
      'transaction.timeout.ms': String(transactionMs),
      'commit.interval.ms': '300',
      // Without a cache, each word has a result of its own.
      'statestore.cache.max.bytes': '0',
    }
  }

  /** Creates the topics, and writes words while `check` runs. Ends all instances after it. */
  static async during(
    bootstrap: string,
    transactionMs: number,
    check: (application: Application) => Promise<void>,
  ): Promise<void> {
    const application = new Application(bootstrap, transactionMs)
    try {
      await application.tools.createTopic(WORDS, PARTITIONS)
      await application.tools.createTopic('counts')
      application.#feeding = application.#feed()
      await check(application)
    } finally {
      await application.#stopFeeding()
      await Promise.all([...application.#instances].map((one) => one.kill()))
      await application.#client.close()
    }
  }

  /** An instance gets the state directory, and so the process id, of an earlier one of its name. */
  async start(name: string, threads = 1, more: Settings = {}): Promise<Instance> {
    const settings = { ...this.#settings, 'state.dir': join(this.#folder, name), ...more }
    const instance = await Instance.start(name, threads, settings)
    this.#instances.add(instance)
    return instance
  }

  /** The checks no longer count on this instance. */
  async end(instance: Instance, how: 'leave' | 'kill'): Promise<void> {
    await instance[how]()
    this.#instances.delete(instance)
  }

  /** Pauses an instance until the others have taken its tasks and worked on them. */
  async replaceForAWhile(instance: Instance): Promise<void> {
    instance.pause()
    this.#instances.delete(instance)
    try {
      await this.rest()
    } finally {
      this.#instances.add(instance)
      instance.resume()
    }
  }

  /** Waits until every task has committed new work. */
  async progress(): Promise<void> {
    // The first new commit may have begun earlier.
    for (let round = 0; round < 2; round++) {
      const before = await this.#until('the offsets', () => this.offsets())
      await this.#until('every task to commit', async () => {
        const now = [...(await this.offsets())]
        const idle = now.filter(([name, offset]) => offset <= (before.get(name) ?? -1))
        expectEqual('idle partitions', idle, [])
      })
    }
  }

  /**
   * Waits until the group is stable with exactly the running threads, each instance knows where all
   * tasks are, and all tasks go on.
   */
  async rest(): Promise<void> {
    await this.#until('the group to rest', async () => {
      const group = await this.describe()
      expectEqual('its state', group.groupState, 'Stable')
      const instances = [...this.#instances]
      const threads = instances.flatMap(({ name, threads }) => Array<string>(threads).fill(name))
      const listed = group.members.map(({ userEndpoint }) => userEndpoint?.host ?? '')
      expectEqual('the hosts of its members', listed.toSorted(), threads.toSorted())
      const hosts = hostsOf(group)
      expectPlacement(hosts, instances.length > 1)
      for (const instance of instances) {
        expectEqual(`what ${instance.name} sees`, await instance.look(), {
          state: 'RUNNING',
          hosts,
        })
      }
    })
    await this.progress()
  }

  async describe(): Promise<Group> {
    const node = await this.#client.coordinator(GROUP)
    const { groups } = await node.send(
      kafka.StreamsGroupDescribeRequest,
      kafka.StreamsGroupDescribeResponse,
      { groupIds: [GROUP], includeAuthorizedOperations: false },
    )
    const group = present(groups[0], 'It names the group')
    checkError(group.errorCode, `describe ${GROUP}`)
    return group
  }

  /** The committed offsets of both inputs, by `topic/partition`; -1 for none. */
  async offsets(): Promise<Map<string, number>> {
    const node = await this.#client.coordinator(GROUP)
    const partitionIndexes = Array.from({ length: PARTITIONS }, (_, index) => index)
    const { errorCode, topics } = await node.send(
      kafka.OffsetFetchRequest,
      kafka.OffsetFetchResponse,
      { groupId: GROUP, topics: INPUTS.map((name) => ({ name, partitionIndexes })) },
      { versionMax: 7 },
    )
    checkError(errorCode, `fetch the offsets of ${GROUP}`)
    return new Map(
      topics.flatMap(({ name, partitions }) =>
        partitions.map((one) => [`${name}/${one.partitionIndex}`, one.committedOffset] as const),
      ),
    )
  }

  /**
   * Stops the words, and lets all instances finish and leave. The results of each word must then be
   * 1, 2, 3 and so on, up to the number of its records. Returns how many records there were.
   */
  async expectExactCounts(): Promise<number> {
    const { tools } = this
    await this.#stopFeeding()
    // Every task has passed any write that timed out, so the topic grows no more.
    const total = await this.#until('all words to be read', async () => {
      const read = [...(await this.offsets())].filter(([name]) => name.startsWith(WORDS))
      const end = await endOf(tools, WORDS)
      expectEqual('the offsets', sum(read.map(([, offset]) => offset)), end)
      return end
    })
    await readCommitted(tools, 'counts', total)
    await Promise.all([...this.#instances].map((one) => this.end(one, 'leave')))
    await tools.produce('counts', ['end:end'])
    const results = await readCommitted(tools, 'counts', total + 1)
    expectEqual('what follows the last result', results.pop(), 'end')
    const all = ['--topic', WORDS, '--from-beginning', '--max-messages', String(total)]
    const words = Map.groupBy(lines(await tools.run('consoleConsumer', all)), (word) => word)
    const found = Map.groupBy(results, (result) => result.split(' ')[0])
    expectEqual('different words', words.size, VOCABULARY)
    for (const [word, records] of words) {
      const wanted = records.map((_, index) => `${word} ${index + 1}`)
      expectEqual(`the results of ${word}`, found.get(word), wanted)
    }
    return total
  }

  /** A write that fails may be stored or not. So the check takes the words from the topic. */
  async #feed(): Promise<void> {
    for (let index = 0; !this.#stopped.signal.aborted; index++) {
      await this.#write(`word-${index % VOCABULARY}`, index % PARTITIONS).catch(() => sleep(200))
      await sleep(20)
    }
  }

  async #write(word: string, partition: number): Promise<void> {
    const { topicId, partitions } = await this.#client.topic(WORDS)
    const leaderId = partitions.find((one) => one.partitionIndex === partition)?.leaderId ?? -1
    await produce(await this.#client.node(leaderId), { name: WORDS, topicId }, word, { partition })
  }

  async #stopFeeding(): Promise<void> {
    this.#stopped.abort()
    await this.#feeding
  }

  /** Repeats `probe` until it does not throw. The failure of an instance ends the wait. */
  async #until<T>(what: string, probe: () => Promise<T>): Promise<T> {
    const instances = [...this.#instances]
    const outcome = await eventually(
      what,
      async () => {
        const failure = instances.find((one) => one.failure !== null)?.failure
        return typeof failure === 'string' ? failure : { found: await probe() }
      },
      PATIENCE_MS,
    ).catch((cause: unknown) => {
      throw new Error(instances.map((one) => one.lastWords()).join('\n'), { cause })
    })
    if (typeof outcome === 'string') throw new Error(`wait for ${what}: ${outcome}`)
    return outcome.found
  }
}

/** The members' tasks, in the words of `Instance.look`. */
function hostsOf({ members }: Group): string[] {
  const words = members.flatMap(({ userEndpoint, assignment }) =>
    (['active', 'standby'] as const).flatMap((role) =>
      assignment[`${role}Tasks`].flatMap(({ subtopologyId, partitions }) =>
        partitions.map((index) => [userEndpoint?.host, role, INPUTS[Number(subtopologyId)], index]),
      ),
    ),
  )
  return words.map((parts) => parts.join('/')).toSorted()
}

/** Each task is active once. One with a store has a standby on another host, if there is one. */
function expectPlacement(hosts: readonly string[], hasStandbys: boolean): void {
  for (const topic of INPUTS) {
    for (let index = 0; index < PARTITIONS; index++) {
      const places = hosts.filter((one) => one.endsWith(`/${topic}/${index}`))
      const parts = places.map((one) => one.split('/'))
      const roles = hasStandbys && topic === BY_WORD ? ['active', 'standby'] : ['active']
      expectEqual(
        `the roles of ${topic}/${index}`,
        parts.map(([, role = '']) => role).toSorted(),
        roles,
      )
      expect('hosts differ', new Set(parts.map(([host]) => host)).size === roles.length, places)
    }
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, one) => total + one, 0)
}
