/** What people write: server.properties, lines of JSON, plans of reassignments. And the records that the group coordinator keeps. */
import { ZERO_UUID } from '#foundation/base'
import { InputError } from '#foundation/base/text-files'
import { WireError } from '#kafka/codec'
import {
  groupMetadataRecord,
  offsetCommitRecord,
  readGroupMetadata,
  readKey,
  readOffsetCommit,
} from '#kafka/coordinator-records'
import { parsePlan, planAsJson } from '../../../src/app/cli/reassign/plan-file.ts'
import { parseJson, recordFromJson } from '../../../src/app/cli/text/json-lines.ts'
import { readNodeConfig } from '../../../src/app/node/config/node-config.ts'
import {
  ConfigError,
  fromFile,
  mergeProperties,
} from '../../../src/app/node/config/server-properties.ts'
import { readForeignKey } from '../../../src/broker/coordinators/groups/foreign/records.ts'
import { must, REFUSED, refusing, same } from './target.ts'
import type { Target } from './target.ts'

const SERVER_PROPERTIES = [
  '',
  'process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\nlog.dirs=/a,/b\n',
  '# comment\nlog.retention.hours = 168\nlog.segment.bytes: 1073741824\nnum.partitions 3\nlog.dirs=/tmp/\\\n  one\nadvertised.listeners=PLAINTEXT://[::1]:9092\nkey\\ with\\ blanks=\\u00e9\n',
]

const serverProperties: Target = {
  name: 'server-properties',
  isText: true,
  seeds: () => SERVER_PROPERTIES.map((text) => Buffer.from(text)),
  memoryMax: (sizeBytes) => 16 * 1024 * 1024 + sizeBytes * 2048,
  read(input) {
    const source = refusing([ConfigError], () => fromFile(input.toString('utf8')))
    if (source === REFUSED) return 'refused'
    const escaped = [...source.properties].map(([key, value]) => `${escape(key)}=${escape(value)}`)
    const again = fromFile(escaped.join('\n'))
    same('what was written again', again.properties, mergeProperties([source]))
    const config = refusing([ConfigError], () => readNodeConfig([source]))
    if (config === REFUSED) return 'refused'
    must(config.logDirs.length > 0, 'no log dir')
    must(config.nodeId === null || Number.isInteger(config.nodeId), `node ${config.nodeId}`)
    return 'read'
  },
}

/** As java.util.Properties stores text, with everything that is not plain escaped. */
function escape(text: string): string {
  return [...Array(text.length).keys()]
    .map((at) => `\\u${text.charCodeAt(at).toString(16).padStart(4, '0')}`)
    .join('')
}

const jsonLine: Target = {
  name: 'json-line',
  isText: true,
  seeds: () =>
    [
      '{"topic":"t","partition":0,"offset":7,"ts":1700000000000,"headers":["a","b"],"key":"k","payload":"v"}',
      '{"value":{"base64":"AAE="},"headers":{"a":null}}',
      '{}',
    ].map((text) => Buffer.from(text)),
  read(input) {
    const record = refusing([InputError], () =>
      recordFromJson(parseJson(input.toString('utf8')), null),
    )
    if (record === REFUSED) return 'refused'
    const { key, value, timestampMs, partition } = record
    for (const bytes of [key, value]) must(bytes === null || Buffer.isBuffer(bytes), 'no bytes')
    for (const number of [timestampMs ?? 0, partition ?? 0]) {
      must(Number.isSafeInteger(number), `${number} is no whole number`)
    }
    return 'read'
  },
}

const reassignment: Target = {
  name: 'reassignment',
  isText: true,
  seeds: () => [
    Buffer.from(
      '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,2],"log_dirs":["any","/data"]}]}',
    ),
  ],
  read(input) {
    const plan = refusing([Error], () => parsePlan(input.toString('utf8')))
    if (plan === REFUSED) return 'refused'
    const text = JSON.stringify(planAsJson(plan))
    same('what was written again', JSON.stringify(planAsJson(parsePlan(text))), text)
    return 'read'
  },
}

/** Length of the key (uint16), key, value, as they lie in `__consumer_offsets`. */
const groupRecord: Target = {
  name: 'group-record',
  seeds(prng) {
    const committed = {
      offset: 5,
      leaderEpoch: 1,
      metadata: 'm',
      commitTimestampMs: 1,
      topicId: ZERO_UUID,
    }
    const member = {
      memberId: 'm-1',
      groupInstanceId: null,
      clientId: 'c',
      clientHost: '/127.0.0.1',
      rebalanceTimeout: 1,
      sessionTimeout: 1,
      subscription: prng.bytes(9),
      assignment: prng.bytes(5),
    }
    const group = { protocolType: 'consumer', generation: 3, protocol: 'range', leader: 'm-1' }
    return [
      offsetCommitRecord('g', 't', 3, { ...committed, expireTimestampMs: -1 }),
      offsetCommitRecord('g', 't', 3, { ...committed, expireTimestampMs: 9 }),
      groupMetadataRecord('g', { ...group, members: [member, member] }),
    ].map(({ key, value }) => {
      const length = Buffer.alloc(2)
      length.writeUInt16BE(key?.length ?? 0)
      return Buffer.concat([length, key ?? '', value ?? ''].map((part) => Buffer.from(part)))
    })
  },
  read(input) {
    const keyEnd = 2 + (input.length < 2 ? 0 : input.readUInt16BE(0))
    const keyBytes = input.subarray(2, keyEnd)
    const key = refusing([WireError], () => readKey(keyBytes) ?? readForeignKey(keyBytes))
    if (key === REFUSED || key === null) return 'refused'
    // The removal of leftovers reads no values.
    if ('protocol' in key) return 'read'
    const bytes = input.subarray(keyEnd)
    const value = refusing([WireError], () =>
      key.kind === 'group' ? readGroupMetadata(bytes) : readOffsetCommit(bytes),
    )
    if (value === REFUSED) return 'refused'
    const again = refusing([WireError], () =>
      key.kind === 'offset'
        ? offsetCommitRecord(key.group, key.topic, key.partition, readOffsetCommit(bytes))
        : groupMetadataRecord(key.group, readGroupMetadata(bytes)),
    )
    if (again === REFUSED) return 'read'
    same('the key written again', readKey(again.key), key)
    return 'read'
  },
}

export const textTargets: readonly Target[] = [
  serverProperties,
  jsonLine,
  reassignment,
  groupRecord,
]
