/**
 * Every client logs in by every method, on one cluster from `secure --init`. All of them stay
 * connected, and keep producing and consuming, while each node gets a new certificate.
 * In CI a client logs in with a certificate and by one mechanism of SASL, and each mechanism has a client.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, test } from 'vitest'

import { ApiVersionsRequest, ApiVersionsResponse } from '#kafka/protocol'
import { isLong } from '../../harness/depth.ts'
import { required } from '../../harness/install.ts'
import { longTimeouts } from '../../harness/long-timeouts.ts'
import { expectEqual } from '../records.ts'
import { PARTITIONS, type Exchange, type SecuredClient } from './client.ts'
import { clientKinds, type ClientKind } from './clients.ts'
import { SecuredCluster } from './cluster.ts'
import { startIdentityProvider, type IdentityProvider } from './identity-provider.ts'
import { allMechanisms, loginBy, METHODS, USER, type Method } from './logins.ts'
import { prepareTopics } from './topics.ts'

/** The pause between rounds leaves the CPU to the nodes. No result depends on it. */
const PAUSE_MS = 1000
/** The topic for a login after the replacement. */
const LATE = 'late'

/** One client library. It starts and logs in when a test first needs that. */
class Participant {
  readonly name: string
  /** Those that it uses at this depth. */
  readonly methods: readonly Method[]
  readonly #kind: ClientKind
  readonly #exchanges = new Map<Method, Promise<Exchange>>()
  #client: Promise<SecuredClient> | undefined

  constructor(kind: ClientKind) {
    this.name = kind.name
    this.methods = isLong ? METHODS : ['SSL', kind.saslInCi]
    this.#kind = kind
  }

  topicFor(use: string): string {
    return `${this.name.replaceAll(/\W/g, '')}-${use}`
  }

  /** The login by this method, which stays open. */
  loggedInBy(method: Method): Promise<Exchange> {
    const exchange = this.#exchanges.get(method) ?? this.logIn(method, method)
    this.#exchanges.set(method, exchange)
    return exchange
  }

  loggedInByAll(): Promise<Exchange[]> {
    return Promise.all(this.methods.map((method) => this.loggedInBy(method)))
  }

  async logIn(method: Method, use: string): Promise<Exchange> {
    const { install, start } = this.#kind
    this.#client ??= required(install()).then(([program = '']) => start(program))
    const login = loginBy(method, (file) => cluster.settingsOf(file), provider)
    const exchange = await (await this.#client).open(this.topicFor(use), login)
    await expectEcho(exchange, 'first')
    return exchange
  }

  async close(): Promise<void> {
    await (await this.#client)?.close()
  }
}

const participants = clientKinds.map((kind) => new Participant(kind))
const cluster = new SecuredCluster()
let provider: IdentityProvider

beforeAll(async () => {
  provider = await startIdentityProvider(USER)
  await cluster.start({
    ...allMechanisms,
    ...provider.nodeSettings,
    ...longTimeouts,
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '3',
  })
  const { brokers, all } = await cluster.connectEverywhere()
  const topics = participants.flatMap((it) => [...it.methods, LATE].map((use) => it.topicFor(use)))
  await prepareTopics(brokers, topics)
  for (const connection of all) connection.close()
})

afterAll(async () => {
  await Promise.all(participants.map((participant) => participant.close()))
  expectEqual('exit codes of the nodes', await cluster.stop(), [0, 0, 0])
  provider.close()
})

describe('logins', () => {
  for (const method of METHODS) {
    const way = method === 'SSL' ? 'SSL with a certificate' : `SASL_SSL with ${method}`
    for (const participant of participants) {
      test.concurrent(
        `security: ${participant.name} produces and consumes in a group over ${way}`,
        { tags: participant.methods.includes(method) ? [] : ['long'] },
        () => participant.loggedInBy(method),
      )
    }
  }
})

describe('new certificates', () => {
  let replacement: Promise<void>
  const traffic = new Map<Participant, Promise<void>>()

  // All clients go through one replacement. Each test then tells how one party has fared.
  beforeAll(async () => {
    await Promise.allSettled(participants.map((participant) => participant.loggedInByAll()))
    let isReplaced = false
    replacement = replaceCertificates().finally(() => (isReplaced = true))
    for (const it of participants)
      traffic.set(
        it,
        keepExchanging(it, () => isReplaced),
      )
    await Promise.allSettled([replacement, ...traffic.values()])
  })

  test.concurrent('security: all listeners take new certificates and keep connections', () =>
    replacement)

  for (const participant of participants) {
    test.concurrent(`security: ${participant.name} keeps working while the certificates change`, () =>
      traffic.get(participant))

    test.concurrent(`security: ${participant.name} accepts the new certificates`, async () => {
      await replacement
      await participant.logIn('SSL', LATE)
    })
  }
})

async function replaceCertificates(): Promise<void> {
  const { all } = await cluster.connectEverywhere()
  await cluster.replaceCertificates()
  // A client library may reconnect silently. These connections cannot.
  for (const connection of all) {
    await connection.send(ApiVersionsRequest, ApiVersionsResponse, {}, { version: 0 })
    connection.close()
  }
}

/** The last round starts after the replacement. */
async function keepExchanging(participant: Participant, isReplaced: () => boolean): Promise<void> {
  const exchanges = await participant.loggedInByAll()
  for (let round = 0, isLast = false; !isLast; round += 1) {
    isLast = isReplaced()
    for (const exchange of exchanges) await expectEcho(exchange, `round-${round}`)
    await sleep(PAUSE_MS)
  }
}

async function expectEcho(exchange: Exchange, value: string): Promise<void> {
  const wanted = PARTITIONS.map(() => value)
  expectEqual('values read', await exchange(value), wanted)
}
