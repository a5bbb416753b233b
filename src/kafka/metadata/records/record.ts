import { present } from '#foundation/base'
import type { Decoded, Draft, Message, Shape } from '#kafka/codec'
import {
  AbortTransactionRecord,
  AccessControlEntryRecord,
  BeginTransactionRecord,
  BrokerRegistrationChangeRecord,
  ClearElrRecord,
  ClientQuotaRecord,
  ConfigRecord,
  DelegationTokenRecord,
  EndTransactionRecord,
  FeatureLevelRecord,
  FenceBrokerRecord,
  NoOpRecord,
  PartitionChangeRecord,
  PartitionRecord,
  ProducerIdsRecord,
  RegisterBrokerRecord,
  RegisterControllerRecord,
  RemoveAccessControlEntryRecord,
  RemoveDelegationTokenRecord,
  RemoveTopicRecord,
  RemoveUserScramCredentialRecord,
  TopicRecord,
  UnfenceBrokerRecord,
  UnregisterBrokerRecord,
  UnregisterControllerRecord,
  UserScramCredentialRecord,
  ZkMigrationStateRecord,
} from './schemas.ts'

/**
 * Every record of the metadata log of Kafka 4.4, by the name we use in code. Numbers 6, 13 and 16
 * are not in use.
 */
export const recordSchemas = {
  registerBroker: RegisterBrokerRecord,
  unregisterBroker: UnregisterBrokerRecord,
  topic: TopicRecord,
  partition: PartitionRecord,
  config: ConfigRecord,
  partitionChange: PartitionChangeRecord,
  fenceBroker: FenceBrokerRecord,
  unfenceBroker: UnfenceBrokerRecord,
  removeTopic: RemoveTopicRecord,
  delegationToken: DelegationTokenRecord,
  userScramCredential: UserScramCredentialRecord,
  featureLevel: FeatureLevelRecord,
  clientQuota: ClientQuotaRecord,
  producerIds: ProducerIdsRecord,
  brokerRegistrationChange: BrokerRegistrationChangeRecord,
  accessControlEntry: AccessControlEntryRecord,
  removeAccessControlEntry: RemoveAccessControlEntryRecord,
  noOp: NoOpRecord,
  zkMigrationState: ZkMigrationStateRecord,
  removeUserScramCredential: RemoveUserScramCredentialRecord,
  beginTransaction: BeginTransactionRecord,
  endTransaction: EndTransactionRecord,
  abortTransaction: AbortTransactionRecord,
  removeDelegationToken: RemoveDelegationTokenRecord,
  registerController: RegisterControllerRecord,
  clearElr: ClearElrRecord,
  unregisterController: UnregisterControllerRecord,
}

type Schemas = typeof recordSchemas

export type MetadataRecordType = keyof Schemas

/** What a record says: every field of its schema, whatever version it was read from. */
export type RecordValue<T extends MetadataRecordType> = Readonly<Decoded<Schemas[T]>>

/** One record of the metadata log. */
export type MetadataRecord = {
  [T in MetadataRecordType]: { readonly type: T; readonly value: RecordValue<T> }
}[MetadataRecordType]

export type RecordOf<T extends MetadataRecordType> = Extract<MetadataRecord, { readonly type: T }>

/** The schemas by record type number, the `apiKey` of the frame. */
export const metadataRecords: ReadonlyMap<number, Message<unknown, unknown>> = new Map(
  Object.values(recordSchemas).map((schema) => [
    present(schema.key, `${schema.name} has no type number`),
    schema as Message<unknown, unknown>,
  ]),
)

/**
 * Makes a record from the fields that differ from the schema's defaults:
 * `metadataRecord('partitionChange', { topicId, partitionId: 3, leader: 1 })`.
 */
export function metadataRecord<T extends MetadataRecordType>(
  type: T,
  draft: Draft<Schemas[T]>,
): RecordOf<T> {
  return { type, value: { ...defaultsOf(recordSchemas[type].shape), ...draft } } as RecordOf<T>
}

const defaultsByShape = new WeakMap<Shape, Readonly<Record<string, unknown>>>()

function defaultsOf(shape: Shape): Readonly<Record<string, unknown>> {
  const known = defaultsByShape.get(shape)
  if (known !== undefined) return known
  const defaults: Record<string, unknown> = {}
  for (const [name, entry] of Object.entries(shape)) {
    if (!('options' in entry)) continue
    // null is a default, too.
    const { type, options } = entry
    defaults[name] = options.default === undefined ? type.initial : options.default
  }
  defaultsByShape.set(shape, defaults)
  return defaults
}
