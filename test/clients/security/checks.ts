/**
 * Every client logs in by every method, on one cluster from `secure --init`. All of them stay
 * connected, and keep producing and consuming, while each node gets a new certificate.
 */
import { setTimeout as sleep } from 'node:timers/promises'

import { ApiVersionsRequest, ApiVersionsResponse } from '../../../src/protocol/index.ts'
import type { Suite } from '../../harness/suite.ts'
import { installOrReport } from '../../harness/install.ts'
import { expectEqual } from '../records.ts'
import { PARTITIONS, type Exchange, type SecuredClient } from './client.ts'
import { clientKinds } from './clients.ts'
import { SecuredCluster } from './cluster.ts'
import { startIdentityProvider } from './identity-provider.ts'
import { allMechanisms, loginBy, METHODS, USER, type Login, type Method } from './logins.ts'
import { prepareTopics } from './topics.ts'

/** The pause between rounds leaves the CPU to the nodes. No result depends on it. */
const PAUSE_MS = 200
/** The topic for a login after the replacement. */
const LATE = 'late'

interface Participant {
  readonly name: string
  readonly client: SecuredClient
  readonly exchanges: Exchange[]
}

/** The checks build on each other, so `--only` cannot choose among them. */
export async function securityChecks(suite: Suite, chosen?: readonly string[]): Promise<void> {
  const participants = await startClients(suite, chosen)
  const provider = await startIdentityProvider(USER)
  const cluster = new SecuredCluster()
  try {
    await cluster.start({
      ...allMechanisms,
      ...provider.nodeSettings,
      'group.initial.rebalance.delay.ms': '0',
      'offsets.topic.num.partitions': '3',
    })
    await runChecks(suite, cluster, participants, (method) =>
      loginBy(method, (file) => cluster.settingsOf(file), provider),
    )
  } finally {
    await suite.check('security: clients and nodes stop cleanly', async () => {
      await Promise.all(participants.map(({ client }) => client.close()))
      expectEqual('exit codes', await cluster.stop(), [0, 0, 0])
    })
    provider.close()
  }
}

async function startClients(suite: Suite, chosen?: readonly string[]): Promise<Participant[]> {
  const participants: Participant[] = []
  for (const { name, install, start } of clientKinds) {
    if (chosen?.includes(name) === false) continue
    const command = await installOrReport(suite, name, install)
    if (command) participants.push({ name, client: await start(command[0] ?? ''), exchanges: [] })
  }
  return participants
}

async function runChecks(
  suite: Suite,
  cluster: SecuredCluster,
  participants: readonly Participant[],
  login: (method: Method) => Login,
): Promise<void> {
  const checkEach = (title: string, body: (participant: Participant) => Promise<void>) =>
    Promise.all(
      participants.map((it) => suite.check(`security: ${it.name} ${title}`, () => body(it))),
    )
  const { brokers, all } = await cluster.connectEverywhere()
  const topics = participants.flatMap((it) => [...METHODS, LATE].map((use) => topicOf(it, use)))
  await prepareTopics(brokers, topics)

  for (const method of METHODS) {
    const way = method === 'SSL' ? 'SSL with a certificate' : `SASL_SSL with ${method}`
    await checkEach(`produces and consumes in a group over ${way}`, (it) =>
      join(it, method, login(method)),
    )
  }

  let isReplaced = false
  const traffic = checkEach('keeps working while the certificates change', ({ exchanges }) =>
    keepExchanging(exchanges, () => isReplaced),
  )
  await suite.check(
    'security: all listeners take new certificates and keep connections',
    async () => {
      await cluster.replaceCertificates()
      // A client library may reconnect silently. These connections cannot.
      for (const connection of all) {
        await connection.send(ApiVersionsRequest, ApiVersionsResponse, {}, { version: 0 })
        connection.close()
      }
    },
  )
  isReplaced = true
  await traffic
  await checkEach('accepts the new certificates', (it) => join(it, LATE, login('SSL')))
}

async function join(participant: Participant, use: string, login: Login): Promise<void> {
  const exchange = await participant.client.open(topicOf(participant, use), login)
  await expectEcho(exchange, 'first')
  participant.exchanges.push(exchange)
}

/** The last round starts after the replacement. */
async function keepExchanging(exchanges: Exchange[], isReplaced: () => boolean): Promise<void> {
  expectEqual('open logins', exchanges.length, METHODS.length)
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

function topicOf({ name }: Participant, use: string): string {
  return `${name.replaceAll(/\W/g, '')}-${use}`
}
