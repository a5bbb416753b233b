/** Log levels of running nodes: the resource BROKER_LOGGER. */
import { expect, test } from 'vitest'

import { configResourceTypes } from '#kafka/metadata'
import * as m from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { ClusterClient } from '#client'
import { alterConfigs, describeConfigs } from '#client/admin'
import { ask, grant } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'

const { BROKER, BROKER_LOGGER } = configResourceTypes
const [SET, DELETE, APPEND] = [0, 1, 2]

type Change = readonly [name: string, value: string | null, configOperation?: number]

function resourceOf(
  resourceName: string,
  changes: readonly Change[],
  resourceType: number = BROKER_LOGGER,
) {
  const configs = changes.map(([name, value, configOperation = SET]) => {
    return { name, value, configOperation }
  })
  return { resourceType, resourceName, configs }
}

async function alter(
  node: NodeConnection,
  resources: ReadonlyArray<ReturnType<typeof resourceOf>>,
  validateOnly = false,
): Promise<string> {
  const { responses } = await node.send(
    m.IncrementalAlterConfigsRequest,
    m.IncrementalAlterConfigsResponse,
    { resources, validateOnly },
  )
  return responses.map(({ errorCode }) => m.errorName(errorCode)).join()
}

async function levelsAt(node: NodeConnection, id = 1): Promise<Record<string, string | null>> {
  const configurationKeys = ['root', 'authorizer']
  const { results } = await node.send(m.DescribeConfigsRequest, m.DescribeConfigsResponse, {
    resources: [{ resourceType: BROKER_LOGGER, resourceName: String(id), configurationKeys }],
  })
  return Object.fromEntries(results[0]?.configs.map(({ name, value }) => [name, value]) ?? [])
}

function scenario(
  name: string,
  play: (world: SecuredWorld, admin: NodeConnection) => Promise<void>,
) {
  test(name, () => {
    const world = new SecuredWorld()
    return world.run(async () => {
      await world.start(1)
      await play(world, await world.admin())
    })
  })
}

scenario('a logger follows the root unless it has a level of its own', async (world, admin) => {
  const logsGrant = async (): Promise<boolean> => {
    world.log.length = 0
    await levelsAt(admin)
    return world.log.some((line) => line.startsWith('debug authorizer.allowed'))
  }
  await alter(admin, [resourceOf('1', [['root', 'ERROR']])])
  expect(world.log.at(-1)).toBe(
    'warn config.log_levels: "User:ANONYMOUS" sets the log level of root to ERROR',
  )
  expect(await levelsAt(admin)).toEqual({ root: 'ERROR', authorizer: 'ERROR' })
  expect(await logsGrant()).toBe(false)

  await alter(admin, [resourceOf('1', [['authorizer', 'DEBUG']])])
  expect(await levelsAt(admin)).toEqual({ root: 'ERROR', authorizer: 'DEBUG' })
  expect(await logsGrant()).toBe(true)

  await alter(admin, [resourceOf('1', [['authorizer', '', DELETE]])])
  expect(await logsGrant()).toBe(false)
  await ask(admin, 'CreateAcls', grant('alice', 'READ TOPIC'))
  expect(world.log).toEqual([])

  await alter(admin, [resourceOf('1', [['root', 'INFO']])])
  expect(world.log).toEqual([expect.stringContaining('root to INFO')])
})

scenario(
  "a refused or only validated change changes nothing, with Kafka's errors",
  async (_, admin) => {
    const before = await levelsAt(admin)
    const good: Change = ['authorizer', 'FATAL']
    const refused: Array<[Change, string]> = [
      [['kafka.server.KafkaApis', 'INFO'], 'INVALID_CONFIG'],
      [['nobody', null, DELETE], 'INVALID_CONFIG'],
      [['root', 'info'], 'INVALID_CONFIG'],
      [['root', null], 'INVALID_REQUEST'],
      [['root', null, DELETE], 'INVALID_REQUEST'],
      [['root', 'INFO', APPEND], 'INVALID_REQUEST'],
      [good, 'INVALID_REQUEST'],
    ]
    for (const [change, error] of refused) {
      expect([change, await alter(admin, [resourceOf('1', [good, change])])]).toEqual([
        change,
        error,
      ])
    }
    for (const names of [['2'], [''], ['1', '1']]) {
      const resources = names.map((name) => resourceOf(name, [good]))
      expect(await alter(admin, resources)).toBe(names.map(() => 'INVALID_REQUEST').join())
    }
    expect(await alter(admin, [resourceOf('1', [good])], true)).toBe('NONE')
    const legacy = { resources: [resourceOf('1', [good])], validateOnly: false }
    const { responses } = await admin.send(m.AlterConfigsRequest, m.AlterConfigsResponse, legacy)
    expect(responses).toMatchObject([{ errorCode: m.errorCodes.INVALID_REQUEST }])
    expect(await levelsAt(admin)).toEqual(before)
  },
)

scenario('each broker changes its own, also beside other resources', async (world, admin) => {
  await world.start(2)
  const second = await world.admin(2)
  const resources = [
    resourceOf('', [['message.max.bytes', 'many']], BROKER),
    resourceOf('2', [['root', 'WARN']]),
    resourceOf('2', [['message.max.bytes', '1234567']], BROKER),
  ]
  expect(await alter(second, resources)).toBe('INVALID_REQUEST,NONE,NONE')
  expect([(await levelsAt(admin))['root'], (await levelsAt(second, 2))['root']]).toEqual([
    'DEBUG',
    'WARN',
  ])
})

scenario(
  'a broker asks for ALTER_CONFIGS, and a controller for CLUSTER_ACTION',
  async (world, admin) => {
    await ask(admin, 'CreateAcls', grant('alice', 'ALTER_CONFIGS CLUSTER'))
    await ask(admin, 'CreateAcls', grant('bob', 'CLUSTER_ACTION CLUSTER'))
    const attempt = async (user: string, listener: 'USERS' | 'CONTROLLERUSERS', level: string) =>
      alter(await world.user(user, 1, listener), [resourceOf('1', [['root', level]])])
    expect(await attempt('alice', 'USERS', 'INFO')).toBe('NONE')
    expect(await attempt('bob', 'CONTROLLERUSERS', 'WARN')).toBe('NONE')
    expect(await attempt('bob', 'USERS', 'FATAL')).toBe('CLUSTER_AUTHORIZATION_FAILED')
    expect(await attempt('alice', 'CONTROLLERUSERS', 'FATAL')).toBe('CLUSTER_AUTHORIZATION_FAILED')
    expect((await levelsAt(await world.admin(1, 'CONTROLLER')))['root']).toBe('WARN')
  },
)

test('the client reaches any controller, also while the quorum has no leader', async () => {
  const world = new TestWorld()
  const start = (id: number) => {
    const source = sourceOf({
      'node.id': String(id),
      'process.roles': 'controller',
      listeners: `CONTROLLER://m${id}:9093`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.voters': '1@m1:9093,2@m2:9093,3@m3:9093',
    })
    return world.node(id).launch({ ...source, clusterId: CLUSTER_ID })
  }
  const io = { ...world.io, fetchJson: () => Promise.reject(new Error('It needs no HTTP')) }
  const client = new ClusterClient(io, [{ host: 'm1', port: 9093 }], 10_000, 'test')
  const change = async (name: string, value: string): Promise<string | null | undefined> => {
    const target = { kind: 'broker-logger', name } as const
    await alterConfigs(client, target, [{ name: 'quorum', value }], false)
    return (await describeConfigs(client, target)).find((it) => it.name === 'quorum')?.value
  }
  await world.run(async () => {
    await Promise.all([1, 2, 3].map(start))
    await world.until(() => world.node(1).running.metadata.image.cluster.controllers.size === 3)
    expect(await change('2', 'WARN')).toBe('WARN')
    for (const id of [2, 3]) world.node(id).kill()
    await world.sleep(10_000)
    expect(await change('1', 'TRACE')).toBe('TRACE')
  })
})
