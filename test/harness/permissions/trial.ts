/** Sends each case of the table to a running node, as users with and without the permissions. */
import type { Io } from '#foundation/io'
import { NodeConnection } from '#kafka/rpc'
import { apiNamed, ask, errorsIn, grant, valuesIn } from './requests.ts'
import type { Fields } from './requests.ts'
import { cases } from './table.ts'
import type { Case } from './table.ts'
import { logIn } from './users.ts'
import type { Listeners } from './users.ts'

const REFUSALS: Readonly<Record<string, number>> = {
  TOPIC: 29,
  GROUP: 30,
  CLUSTER: 31,
  TRANSACTIONAL_ID: 53,
}

interface Attempt {
  readonly permissions: readonly string[]
  /** The error code that is due; 0 if the request must be allowed. */
  readonly code: number
}

/** No permissions; each permission in turn missing or weakened to DESCRIBE; and at last all of them. */
function attemptsOf({ needs, code }: Case): Attempt[] {
  const refused = needs.flatMap((need, index) => {
    const [operation, type = ''] = need.split(' ')
    const weaker = operation === 'DESCRIBE' ? [] : [`DESCRIBE ${type}`]
    const lists = [
      ...(index === 0 ? [[]] : []),
      needs.toSpliced(index, 1, ...(weaker as typeof needs)),
    ]
    return lists.map((permissions) => ({ permissions, code: code ?? REFUSALS[type] ?? -1 }))
  })
  return [...refused, { permissions: needs, code: 0 }]
}

const userWith = (permissions: readonly string[]): string =>
  `may_${permissions.join('_').replaceAll(' ', '_')}`

/** One user for each combination of permissions. */
export const trialUsers = new Map(
  cases.flatMap(attemptsOf).map(({ permissions }) => [userWith(permissions), permissions]),
)

export interface TrialResult {
  /** Where the node does not follow the table. */
  readonly problems: string[]
  /** By request, what its response reveals: to compare two servers. */
  readonly outcomes: Map<string, string>
}

export async function runTrial(
  io: Pick<Io, 'network' | 'clock'>,
  listeners: Listeners,
): Promise<TrialResult> {
  const connect = (listener: keyof Listeners): Promise<NodeConnection> => {
    const [host = '', port] = listeners[listener].split(':')
    return NodeConnection.connect({
      ...io,
      host,
      port: Number(port),
      clientId: 'trial',
      timeoutMs: 60_000,
    })
  }
  const admin = await connect('PLAINTEXT')
  const topicId = await prepare(io, admin)
  admin.close()
  const result: TrialResult = { problems: [], outcomes: new Map() }
  for (const [index, one] of cases.entries()) {
    for (const attempt of attemptsOf(one)) {
      for (const listener of listenersOf(one)) {
        const user = userWith(attempt.permissions)
        const connection = await logIn(await connect(listener), user)
        for (const version of versionsOf(one, connection, listener)) {
          const title = `case ${index}: ${one.api} v${version} at ${listener} as ${user}`
          const response = await ask(
            connection,
            one.api,
            { topicId, ...one.fields },
            version,
          ).catch((cause: unknown) => {
            throw new Error(title, { cause })
          })
          const { isAsDue, outcome } = judge(one, attempt, response, topicId)
          if (!isAsDue) result.problems.push(`${title}: wanted ${attempt.code}, found ${outcome}`)
          result.outcomes.set(title, outcome)
        }
        connection.close()
      }
    }
  }
  return result
}

function listenersOf({ at }: Case): Array<keyof Listeners> {
  if (at === 'both') return ['USERS', 'CONTROLLERUSERS']
  return [at === 'controller' ? 'CONTROLLERUSERS' : 'USERS']
}

/** Every version at a broker, the newest at a controller. */
function versionsOf(
  { api, since = 0, until }: Case,
  connection: NodeConnection,
  listener: string,
): number[] {
  const { request } = apiNamed(api)
  const last = connection.versionOf(request, until)
  if (last === null) return []
  const first = listener === 'USERS' ? Math.max(since, request.versions[0]) : last
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
}

function judge({ hides }: Case, { code }: Attempt, response: unknown, topicId: unknown) {
  const errors = errorsIn(response)
  const refusals = errors.filter((error) => Object.values(REFUSALS).includes(error))
  const values = valuesIn(response, /^(name|topic|topicId|groupId|transactionalId)$/)
  const names = ['topic', 'group', 'txn'].filter((name) => values.includes(name))
  const hasId = values.includes(topicId)
  const operations = valuesIn(response, /authorizedOperations$/i)
  const isShown = hides !== undefined && (names.includes(hides) || hasId)
  if (code === 0) {
    const isAsDue = refusals.length === 0 && (hides === undefined || isShown)
    return { isAsDue, outcome: JSON.stringify({ refusals, operations, isShown }) }
  }
  const isAsDue = hides === undefined ? refusals.includes(code) : !isShown
  return { isAsDue, outcome: JSON.stringify({ errors, operations, names, hasId }) }
}

/** Creates the ACLs, the topic, a committed offset and an open transaction. Returns the topic's id. */
async function prepare({ clock }: Pick<Io, 'clock'>, admin: NodeConnection): Promise<unknown> {
  const succeed = async (api: string, fields: Fields, version?: number): Promise<unknown> => {
    for (let tries = 0; ; tries++) {
      const response = await ask(admin, api, fields, version)
      if (errorsIn(response).length === 0) return response
      if (tries === 600) throw new Error(`${api} keeps failing: ${JSON.stringify(response)}`)
      await new Promise<void>((resolve) => clock.after(100, resolve))
    }
  }
  const creations = [...trialUsers].flatMap(([user, permissions]) =>
    permissions.map((it) => grant(user, it)),
  )
  // A broker that knows the topic also knows these ACLs, which are earlier in the metadata log.
  await succeed('CreateAcls', { creations })
  const [topicId] = valuesIn(await succeed('CreateTopics', { validateOnly: false }), /^topicId$/)
  await succeed('FindCoordinator', {})
  await succeed('FindCoordinator', { keyType: 1 })
  await succeed('OffsetCommit', { topicId })
  const producer = await succeed('InitProducerId', {})
  const [v3AndBelowProducerId, v3AndBelowProducerEpoch] = valuesIn(producer, /^producer/)
  await succeed('AddPartitionsToTxn', { v3AndBelowProducerId, v3AndBelowProducerEpoch }, 3)
  return topicId
}
