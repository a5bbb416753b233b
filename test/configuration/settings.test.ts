/** Configurations as people have them, given to the real command: what starts, what does not, and what is said. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { MAIN } from '../harness/command.ts'
import type { Settings } from '../harness/broker.ts'
import { Child, freePorts, temporaryFolder } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

interface Outcome {
  readonly isReady: boolean
  readonly stdout: string
  /** What the log says of settings, and why the node did not start. */
  readonly told: readonly string[]
}

/** Starts a node, and stops it as soon as it is ready or has ended by itself. */
async function start(
  settings: Settings,
  env: Readonly<Record<string, string>> = {},
  file?: string,
): Promise<Outcome> {
  const given: Settings = { 'http.listener': '', ...settings }
  const args = Object.entries(given).flatMap(([key, value]) => ['--set', `${key}=${value}`])
  const config = file === undefined ? [] : ['--config', file]
  const child = new Child(process.execPath, [MAIN, 'start', ...config, ...args], {
    env: { NODE_OPTIONS: undefined, ...env },
  })
  await Promise.race([child.waitForOutput(/^Highwater is ready/m, WAIT_MS), child.ended])
  const isReady = child.running
  if (isReady) await child.stop(WAIT_MS)
  const lines = child.stderr.split('\n').filter((line) => line !== '')
  const told = lines.flatMap((line) => {
    if (!line.startsWith('{')) return [line]
    const { event, msg } = JSON.parse(line) as { event: string; msg: string }
    return event === 'config.ignored' ? [msg] : []
  })
  return { isReady, stdout: child.stdout, told }
}

async function newNode(): Promise<{ 'log.dirs': string; listeners: string }> {
  const [port] = await freePorts(1)
  const dir = join(temporaryFolder('settings'), 'data')
  return { 'log.dirs': dir, listeners: `PLAINTEXT://127.0.0.1:${port}` }
}

describe('one environment for the node and for applications', () => {
  const KUBERNETES = {
    KAFKA_PORT: 'tcp://10.0.0.7:9092',
    KAFKA_SERVICE_HOST: '10.0.0.7',
    KAFKA_PORT_9092_TCP_ADDR: '10.0.0.7',
  }
  const APPLICATION = {
    KAFKA_BROKERS: 'kafka:9092',
    KAFKA_TOPIC: 'orders',
    KAFKA_ACKS: 'all',
    KAFKA_REPLICATION_FACTOR: '1',
  }

  test(
    'does not keep the node from starting, and its unknown keys share one line',
    { tags: 'ci' },
    async () => {
      const { isReady, told } = await start(await newNode(), { ...KUBERNETES, ...APPLICATION })
      expect(isReady).toBe(true)
      expect(told).toEqual([
        expect.stringContaining("Ignoring KAFKA_REPLICATION_FACTOR: it may be an application's"),
        'Ignoring acks (KAFKA_ACKS): it belongs to producers, so set it in each of them',
        'Ignoring brokers (KAFKA_BROKERS), topic (KAFKA_TOPIC): no such keys',
      ])
    },
  )
})

describe('the configuration of a broker with ZooKeeper', { tags: 'ci' }, () => {
  test('is refused before anything is written, and to a node that has data', async () => {
    const node = await newNode()
    const old = { ...node, 'zookeeper.connect': 'zoo-1:2181' }
    const refused = await start(old)
    const why = expect.stringContaining('whose cluster is kept by ZooKeeper (zoo-1:2181)')
    expect(refused).toMatchObject({ isReady: false, told: [why] })
    expect(existsSync(node['log.dirs'])).toBe(false)
    expect(await start(node)).toMatchObject({ isReady: true, told: [] })
    expect(await start(old)).toMatchObject({ isReady: false, told: [why] })
  })
})

describe("a compose file of bitnami's image", { tags: 'ci' }, () => {
  test('gives a node that is reached where it says', async () => {
    const { listeners, ...settings } = await newNode()
    const env = { KAFKA_CFG_LISTENERS: listeners, ALLOW_PLAINTEXT_LISTENER: 'yes' }
    const { isReady, stdout, told } = await start(settings, env)
    expect({ isReady, told }).toEqual({ isReady: true, told: [] })
    expect(stdout).toContain(`Kafka on ${listeners.replace('PLAINTEXT://', '')}`)
  })

  test('counts for nothing beside a configuration file', async () => {
    const { listeners, ...settings } = await newNode()
    const file = join(temporaryFolder('settings-file'), 'server.properties')
    writeFileSync(file, `listeners=${listeners}\n`)
    const env = { KAFKA_CFG_LISTENERS: 'PLAINTEXT://127.0.0.1:1' }
    const { isReady, told } = await start(settings, env, file)
    expect({ isReady, told }).toEqual({
      isReady: true,
      told: [expect.stringContaining('Ignoring KAFKA_CFG_LISTENERS: there is a configuration')],
    })
  })
})
