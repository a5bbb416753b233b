/** Calls the console's endpoints in simulated time, without its thread and its HTTP port. */
import type { FetchJson } from '#foundation/io'
import type { Changes, MessageCalls, Questions, Views } from '#operations/console/contract'
import { Cluster } from '../../src/operations/console/core/cluster.ts'
import { bind } from '../../src/operations/console/core/endpoint.ts'
import {
  changes,
  messageCalls,
  questions,
  views,
} from '../../src/operations/console/worker/routes.ts'
import { ADMIN_PORT } from '../queue/queue-world.fixture.ts'
import type { QueueWorld } from '../queue/queue-world.fixture.ts'

/** The console's back end for one user, or for the super user. `defaults` are part of each query. */
export function backEndOf(world: QueueWorld, defaults: object, user?: string) {
  const fetchJson: FetchJson = () => Promise.reject(new Error('It must use the Kafka port'))
  const address = { host: 'm1', port: ADMIN_PORT }
  const link = { address, tls: null, sasl: null, secret: '' }
  const cluster = new Cluster(
    { ...world.io, fetchJson },
    {
      session: {
        nodeId: 1,
        noChanges: null,
        noMessages: null,
        hasRegistry: false,
        startAgain: null,
      },
      kafka: [address],
      http: address,
      registryUrl: null,
      user: { principal: `User:${user ?? 'ANONYMOUS'}`, clientHost: '127.0.0.1', link },
    },
  )
  const caller =
    <Table extends Record<keyof Table, { value: unknown }>>(table: Parameters<typeof bind>[0]) =>
    <Name extends keyof Table & string>(
      name: Name,
      query: object = {},
      { signal } = new AbortController(),
    ) => {
      const run = bind(table, name, { ...defaults, ...query })
      const answer = cluster.withClient((client) => run({ cluster, client, signal }))
      return answer as Promise<Table[Name]['value']>
    }
  return {
    view: caller<Views>(views),
    ask: caller<Questions>(questions),
    read: caller<MessageCalls>(messageCalls),
    change: caller<Changes>(changes),
  }
}
