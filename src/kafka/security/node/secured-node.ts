/**
 * The interfaces through which the security code reads a node's configuration and follows its
 * committed metadata.
 */
import type { BrokerSettings, ListenerPlan, MetadataImage } from '#kafka/metadata'
import type { DerivedListener } from './derived-listener.ts'

/** The node's configuration, read and checked. */
export interface SecuredNode {
  readonly settings: BrokerSettings
  /** The configured values, as text. */
  readonly properties: ReadonlyMap<string, string>
  /** What `KAFKA_OPTS` sets with `-D`. */
  readonly javaProperties: ReadonlyMap<string, string>
  /** By user: passwords that count for SCRAM while the metadata has no credential of that user. */
  readonly scramPasswords: ReadonlyMap<string, string>
  readonly listeners: ListenerPlan
  readonly derivedListener: DerivedListener | null
  /** The node is a cluster of its own, and connects to nobody. */
  readonly standsAlone: boolean
  readonly isBroker: boolean
  readonly isController: boolean
  readonly staticVoters: readonly unknown[]
  readonly bootstrapServers: readonly unknown[]
}

/** The committed metadata, as the node follows it. */
export interface FollowedMetadata {
  readonly image: MetadataImage
  readonly offsetLast: number
  /** The node's settings with their dynamic values. */
  readonly settings: BrokerSettings
  onChange(handler: () => void): void
  /** Resolves once an image passes the test. */
  when(test: (image: MetadataImage) => boolean): Promise<unknown>
}
