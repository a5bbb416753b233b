/**
 * The types and helpers that all of the controller's decisions share. A decision is a pure function
 * of the metadata image, a request and a {@link ControllerContext}: which records to write, and
 * what to answer once they are committed.
 */
import type { Uuid } from '#foundation/base'
import type { BrokerSettings, MetadataRecord } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import type { Session } from '#kafka/security'

/** The decoded request type of a schema. */
export type RequestOf<M extends { decode(...args: never[]): unknown }> = ReturnType<M['decode']>
/** The response draft type of a schema. */
export type ResponseOf<M extends { toBuffer(version: number, draft: never): unknown }> = Parameters<
  M['toBuffer']
>[1]

export interface Decision<T> {
  /**
   * Written as one batch, all of them or none, unless {@link divisible}. Empty: nothing changes.
   */
  readonly records: readonly MetadataRecord[]
  readonly response: T
  /** The records are independent and may be split into several batches. Default: false. */
  readonly divisible?: boolean
  /** After the records, the quorum raises kraft.version from 0 to 1. Default: false. */
  readonly upgradesQuorum?: boolean
}

/** A refusal that the protocol knows, or {@link noError}. */
export interface ApiError {
  readonly code: number
  readonly message: string | null
}

export const noError: ApiError = { code: errorCodes.NONE, message: null }

export const overQuota: ApiError = {
  code: errorCodes.THROTTLING_QUOTA_EXCEEDED,
  message: 'The client has exceeded its controller_mutation_rate',
}

/** Messages may quote client input of any length, but a protocol string holds only 32,767 bytes. */
const MESSAGE_LENGTH_MAX = 1000

/** The error fields of a response. A long message is shortened. */
export function errorFields({ code, message }: ApiError): {
  readonly errorCode: number
  readonly errorMessage: string | null
} {
  const isLong = message !== null && message.length > MESSAGE_LENGTH_MAX
  const errorMessage = isLong ? `${message.slice(0, MESSAGE_LENGTH_MAX)}…` : message
  return { errorCode: code, errorMessage }
}

/** The API's refusal of the whole request. A long message is shortened. */
export function errorResponse<Request, Response>(
  api: Api<Request, Response>,
  request: NoInfer<Request>,
  error: ApiError,
): Response {
  const { errorCode, errorMessage } = errorFields(error)
  return api.refuse(request, errorCode, errorMessage)
}

/** The inputs of a decision besides the image and the request. */
export interface ControllerContext {
  readonly clusterId: string
  /** Id of the active controller. */
  readonly nodeId: number
  /** The controllers that vote. */
  readonly voterIds: readonly number[]
  readonly kraftVersion: number
  /** Why the quorum cannot raise kraft.version now; null: it can. */
  readonly quorumUpgradeProblem: () => string | null
  /** True if the broker has proved that it was alive a moment ago. */
  readonly isAlive: (brokerId: number) => boolean
  /** This node's configuration, including dynamic values from the image. */
  readonly broker: BrokerSettings
  /**
   * This node's file system does not tell upper and lower case apart. No registration says that of
   * a broker, so the controller takes the brokers' machines to be like its own.
   */
  readonly ignoresCase: boolean
  /** Offset that the first record of the decision will have in the metadata log. */
  readonly nextOffset: number
  /** The Entropy seam's number in [0, 1). */
  readonly random: () => number
  readonly newUuid: () => Uuid
}

/** Facts about a request that are not in its body. */
export interface RequestInfo {
  readonly apiVersion: number
  /** Who asks. A node's own requests have no client address. */
  readonly session: Pick<Session, 'principal'> &
    Partial<Pick<Session, 'clientHost' | 'claimedUser'>>
  readonly clientId?: string
  /** The client id of the broker that has forwarded the request in an Envelope. */
  readonly forwardedBy?: string
  /** The client has sent the request to a controller's listener, so no broker has checked it. */
  readonly isDirectToController?: boolean
  /** Charges partitions to the client's mutation quota. False: refuse them. Absent: no quota. */
  readonly admit?: (partitionCount: number) => boolean
}

/**
 * Splits items by whether their key is unique, keeping their order. `repeated` has the first item
 * of each repeated key.
 */
export function splitRepeated<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
): { readonly unique: readonly T[]; readonly repeated: readonly T[] } {
  const byKey = new Map<string, { readonly first: T; count: number }>()
  for (const item of items) {
    const known = byKey.get(keyOf(item))
    if (known === undefined) byKey.set(keyOf(item), { first: item, count: 1 })
    else known.count += 1
  }
  const unique: T[] = []
  const repeated: T[] = []
  for (const { first, count } of byKey.values()) (count === 1 ? unique : repeated).push(first)
  return { unique, repeated }
}
