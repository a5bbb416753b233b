/**
 * `meta.properties` names the cluster and node that own a log dir
 * (org.apache.kafka.metadata.properties.MetaProperties).
 */
import { getProperties } from 'properties-file'
import { escapeValue } from 'properties-file/escape'
import { INT32_MAX, isUuid } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { AsyncDisk } from '#foundation/io'
import { writeDurably } from '#foundation/io'
import { LogError } from '../errors.ts'
import { META_PROPERTIES } from '../names.ts'

export interface MetaProperties {
  /**
   * 0: written by a broker that had its metadata in ZooKeeper. The version stays 0 after the
   * cluster has migrated to KRaft.
   */
  readonly version: number
  /** Any text, as in Apache Kafka. Generated ids are UUIDs. */
  readonly clusterId: string
  readonly nodeId: number
  /** Null in files that Kafka wrote before 3.7. */
  readonly directoryId: Uuid | null
}

/** Null when the dir was never formatted. Throws LogError UNREADABLE. */
export function readMetaProperties(disk: AsyncDisk, dirPath: string): MetaProperties | null {
  const path = `${dirPath}/${META_PROPERTIES}`
  if (!disk.exists(path)) return null
  const meta = parseMetaProperties(disk.readFile(path).toString('utf8'))
  if (typeof meta !== 'string') return meta
  throw new LogError('UNREADABLE', `Cannot read ${path}: found ${meta}`)
}

/** Parses the file's text. Returns a string with the problem if it is malformed. */
export function parseMetaProperties(text: string): MetaProperties | string {
  let properties: Readonly<Record<string, string>>
  try {
    properties = getProperties(text)
  } catch (error) {
    return (error as Error).message
  }
  const clusterId = properties['cluster.id']
  const nodeId = properties['node.id'] ?? properties['broker.id']
  const directoryId = properties['directory.id'] ?? null
  const version = (properties['version'] ?? '').trim()
  if (version !== '0' && version !== '1') return `version '${version}', need 1`
  if (clusterId === undefined || clusterId === '') {
    return version === '0' ? `no cluster.id; ${ZOOKEEPER_LOG_DIR_MESSAGE}` : 'no cluster.id'
  }
  if (nodeId === undefined || !/^\d+$/.test(nodeId) || Number(nodeId) > INT32_MAX) {
    return `node.id ${String(nodeId)}, need a number up to ${INT32_MAX}`
  }
  if (directoryId !== null && !isUuid(directoryId)) {
    return `directory.id ${directoryId}, need 22 characters of base64`
  }
  return { version: Number(version), clusterId, nodeId: Number(nodeId), directoryId }
}

/** The error text for a log dir that has `version=0` and no metadata log. */
export const ZOOKEEPER_LOG_DIR_MESSAGE =
  'it belongs to an Apache Kafka broker in ZooKeeper mode, whose topic metadata is in ZooKeeper. Migrate that cluster to KRaft with Apache Kafka 3.9 first, or copy its records into a new cluster'

/**
 * Adds the `directory.id` that a log dir from before Apache Kafka 3.7 lacks, and keeps the rest of
 * the file (KafkaRaftServer.scala, `initializeLogDirs`).
 */
export async function addDirectoryId(disk: AsyncDisk, dirPath: string, id: Uuid): Promise<void> {
  const text = disk.readFile(`${dirPath}/${META_PROPERTIES}`).toString('latin1')
  const existingLines = text === '' || /[\r\n]$/.test(text) ? text : `${text}\n`
  const content = Buffer.from(`${existingLines}directory.id=${id}\n`, 'latin1')
  await writeDurably(disk, dirPath, META_PROPERTIES, content)
}

type FullMetaProperties = Omit<MetaProperties, 'version'> & { readonly directoryId: Uuid }

export function encodeMetaProperties(meta: FullMetaProperties): string {
  const { clusterId, nodeId, directoryId } = meta
  return `#\nversion=1\ncluster.id=${escapeValue(clusterId, true)}\nnode.id=${nodeId}\ndirectory.id=${directoryId}\n`
}

export async function writeMetaProperties(
  disk: AsyncDisk,
  dirPath: string,
  meta: FullMetaProperties,
): Promise<void> {
  await writeDurably(disk, dirPath, META_PROPERTIES, encodeMetaProperties(meta))
}

/** Throws LogError WRONG_IDENTITY when the dir belongs to another node or cluster. */
export function checkClusterAndNodeId(
  dirPath: string,
  actual: MetaProperties,
  expected: { readonly clusterId: string; readonly nodeId: number },
): void {
  for (const key of ['clusterId', 'nodeId'] as const) {
    if (actual[key] === expected[key]) continue
    throw new LogError(
      'WRONG_IDENTITY',
      `Cannot use log dir ${dirPath}: its ${META_PROPERTIES} has ${key} ${actual[key]}, this node has ${expected[key]}`,
    )
  }
}
