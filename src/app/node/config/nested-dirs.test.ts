import { expect, test } from 'vitest'
import { refuseNestedDirs } from './nested-dirs.ts'
import { readNodeConfig } from './node-config.ts'
import { fromCommandLine } from './server-properties.ts'

/** Checks a node whose disk has these files. */
function start(settings: readonly string[], files: readonly string[]): void {
  const config = readNodeConfig([fromCommandLine(['log.dirs=/data', ...settings])])
  refuseNestedDirs({ exists: (path) => files.includes(path) }, config)
}

const [IN_DATA, BESIDE] = ['/data/__cluster_metadata-0', '/data/meta/__cluster_metadata-0']

test.each([
  ['metadata.log.dir', ['metadata.log.dir=/data/meta'], BESIDE],
  ['log.dirs', ['log.dirs=/data,/data/more'], IN_DATA],
])('%s: a new node is refused, one with data starts', (key, settings, log) => {
  // A node that is only formatted still counts as new.
  expect(() => start(settings, ['/data/meta.properties', log])).toThrow(key)
  expect(() => start(settings, [`${log}/quorum-state`])).not.toThrow()
})

test.each([
  [['metadata.log.dir=/data-meta']],
  [['metadata.log.dir=/data']],
  // Apache Kafka looks for partitions in log.dirs alone.
  [['log.dirs=/srv/data', 'metadata.log.dir=/srv']],
])('directories beside each other are none of it: %j', (settings) => {
  expect(() => start(settings, [])).not.toThrow()
})
