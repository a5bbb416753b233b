import { expect, test } from 'vitest'
import type { Io } from '../../io/index.ts'
import { readNodeConfig } from './node-config.ts'
import { refuseNewNode } from './refusals.ts'
import { ConfigError, fromCommandLine } from './server-properties.ts'

/** The warnings at the start of a node whose disk has these files. */
function start(settings: readonly string[], files: readonly string[]): string[] {
  const told: string[] = []
  const io = {
    disk: { exists: (path: string) => files.includes(path) },
    telemetry: { log: (_level: string, _event: string, message: string) => told.push(message) },
  } as unknown as Io
  refuseNewNode(io, readNodeConfig([fromCommandLine(['log.dirs=/data', ...settings])]))
  return told
}

const [IN_DATA, BESIDE] = ['/data/__cluster_metadata-0', '/data/meta/__cluster_metadata-0']

test.each([
  ['zookeeper.connect', ['zookeeper.connect=a:2181'], IN_DATA],
  ['create.topic.policy.class.name', ['create.topic.policy.class.name=a.Policy'], IN_DATA],
  ['metadata.log.dir', ['metadata.log.dir=/data/meta'], BESIDE],
  ['log.dirs', ['log.dirs=/data,/data/more'], IN_DATA],
])('%s: a new node is refused, one with data is told', (key, settings, log) => {
  expect(() => start(settings, [])).toThrow(ConfigError)
  // A node that is only formatted still counts as new.
  expect(() => start(settings, ['/data/meta.properties', log])).toThrow(key)
  const told = start(settings, [`${log}/quorum-state`])
  expect(told).toEqual([expect.stringMatching(`${key}.*starts nevertheless`)])
})

test.each([
  [['metadata.log.dir=/data-meta']],
  [['metadata.log.dir=/data']],
  // Apache Kafka looks for partitions in log.dirs alone.
  [['log.dirs=/srv/data', 'metadata.log.dir=/srv']],
])('directories beside each other are none of it: %j', (settings) => {
  expect(start(settings, [])).toEqual([])
})
