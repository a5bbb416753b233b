/**
 * Periodically checks the topics of a running replicated log or job queue, and restores the
 * settings that turn retention and compaction off. The check is needed where the brokers do not
 * protect those settings: on Apache Kafka, and for values from a broker's configuration file.
 * Records can still be deleted between two checks.
 */
import { AssertionError, NO_RETENTION } from '#foundation/base'
import type { Timer } from '#foundation/io'
import type { ClusterClient } from '../cluster-client.ts'
import { alterConfigs, describeTopicConfigs } from './configs.ts'
import type { ConfigValue } from './configs.ts'

const INTERVAL_MS = 30_000
const WANTED: ReadonlyMap<string, string> = new Map(Object.entries(NO_RETENTION))

/** True if the topic takes one of these settings from the brokers. */
export function inheritsRetention(configs: readonly ConfigValue[] = []): boolean {
  return configs.some(({ name, source }) => WANTED.has(name) && source !== 'topic')
}

export interface RetentionWatchOptions {
  readonly topics: readonly string[]
  /** {@link inheritsRetention} was true for one of them at the opening. */
  readonly inherits: boolean
  /** Is told of each check that finds a wrong setting. Must not throw. */
  readonly report: (message: string, isRestored: boolean) => void
}

/** It runs until the client ends. */
export class RetentionWatch {
  /** Why no write may be confirmed. Null unless a wrong setting could not be restored. */
  problem: string | null = null
  readonly #client: ClusterClient
  readonly #options: RetentionWatchOptions
  #timer: Timer | null = null

  constructor(client: ClusterClient, options: RetentionWatchOptions) {
    this.#client = client
    this.#options = options
    client.onEnd.add(() => this.#timer?.cancel())
    this.#schedule()
  }

  #schedule(): void {
    if (this.#client.isEnded) return
    this.#timer = this.#client.io.clock.after(INTERVAL_MS, () => {
      // A check without an answer changes nothing. The owner's own requests report the outage.
      void this.#check()
        .catch(reasonOf)
        .then(() => this.#schedule())
    })
  }

  async #check(): Promise<void> {
    const { topics, inherits } = this.#options
    // A cluster can change to Apache Kafka while a program runs.
    const { isHighwater } = await this.#client.any()
    if (isHighwater && !inherits && this.problem === null) return
    let problem: string | null = null
    const configs = await describeTopicConfigs(this.#client, topics, [...WANTED.keys()])
    for (const [topic, values] of configs) {
      const wrong = values.filter(
        ({ name, value, source }) =>
          value !== (WANTED.get(name) ?? value) &&
          // On Highwater, somebody has forced such a value.
          !(isHighwater && source === 'topic'),
      )
      if (wrong.length > 0) problem = (await this.#restore(topic, wrong)) ?? problem
    }
    this.problem = problem
  }

  /** Returns the problem if it remains. */
  async #restore(topic: string, wrong: readonly ConfigValue[]): Promise<string | null> {
    const changes = wrong.map(({ name }) => ({ name, value: WANTED.get(name) ?? null }))
    const target = { kind: 'topic', name: topic } as const
    const reason = await alterConfigs(this.#client, target, changes, false).then(
      () => null,
      reasonOf,
    )
    if (this.#client.isEnded) return null
    const found = `Topic '${topic}' was changed to ${listed(wrong)}, which can delete its records`
    const message =
      reason === null
        ? `${found}. This program has restored ${listed(changes)}`
        : `${found}. Writes are rejected until you run 'highwater config set topic ${topic} ${listed(changes)}', because this program could not: ${reason}`
    this.#options.report(message, reason === null)
    return reason === null ? null : message
  }
}

function listed(settings: ReadonlyArray<Pick<ConfigValue, 'name' | 'value'>>): string {
  return settings.map(({ name, value }) => `${name}=${value}`).join(' ')
}

function reasonOf(error: unknown): string {
  if (error instanceof AssertionError) throw error
  return (error as Error).message
}
