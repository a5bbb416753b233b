/**
 * The interface through which the archiver's source gets metadata and connection credentials from
 * the broker on which it runs.
 */
import type { TlsClientOptions } from '#foundation/io'
import type { ActingUser } from '#kafka/rpc'
import type { ClusterView } from './view.ts'

/** What the source asks of the broker on which it runs. The calls may cross threads. */
export interface LocalBroker {
  /** The broker's present view, or null if it still has the version `known`. */
  view(known: number | null): Promise<ClusterView | null>
  /** Waits briefly until the broker's metadata reaches this offset. False if it does not. */
  catchUp(offsetLast: number): Promise<boolean>
  /** The metadata file of one of the last two views. */
  metadataFile(version: number): Promise<Uint8Array>
  /** The stamps in the broker's metadata. */
  stamps(): Promise<readonly string[]>
  /** See `Ancestry.keep`. */
  keepStamps(stamps: readonly string[]): Promise<boolean>
  /** Call it for each connection, because certificates can be replaced. */
  access(brokerId: number): Promise<BrokerAccess>
}

/** How to connect to one broker. */
export interface BrokerAccess {
  readonly tls: TlsClientOptions | null
  /** Kafka's client keys for the node's login. */
  readonly sasl: Readonly<Record<string, string | undefined>> | null
  /** For the broker itself: its private port, and the user whose secret opens it. */
  readonly own?: { readonly host: string; readonly port: number; readonly user: ActingUser }
}
