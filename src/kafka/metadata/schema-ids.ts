/**
 * The schema registry's reserved ids, which the cluster's metadata stores so that they outlive the
 * topic `_schemas`. They are a dynamic broker setting, because Apache Kafka's controllers store
 * broker settings with any name. Each broker has its own value, so that a slow broker cannot
 * overwrite another broker's higher value.
 */
import { configResourceTypes } from './image/configs.ts'
import type { ConfigsImage } from './image/configs.ts'

export const RESERVED_IDS_KEY = 'schema.registry.reserved.ids'
const RESERVATION = /^([\w-]+)\/(\d{1,10})\/(\d{1,10})$/

export interface IdReservation {
  /** That of `_schemas` when the reservation was made. */
  readonly topicId: string
  /** Earlier topics of that name may have given out the ids up to this one. */
  readonly earlierIdLast: number
  /** This topic may give out the ids up to this one. */
  readonly idLast: number
}

export function formatIdReservation({ topicId, earlierIdLast, idLast }: IdReservation): string {
  return `${topicId}/${earlierIdLast}/${idLast}`
}

/** Those of all brokers, also of brokers that have left the cluster. */
export function idReservationsIn(configs: ConfigsImage): IdReservation[] {
  const reservations: IdReservation[] = []
  for (const { resource, values } of configs.resources()) {
    if (resource.type !== configResourceTypes.BROKER) continue
    const [, topicId, earlier, last] = RESERVATION.exec(values.get(RESERVED_IDS_KEY) ?? '') ?? []
    if (topicId === undefined) continue
    reservations.push({ topicId, earlierIdLast: Number(earlier), idLast: Number(last) })
  }
  return reservations
}
