/**
 * What the cluster remembers of the schema registry's ids, so that they outlive the topic `_schemas`.
 * It is a dynamic broker setting, because Apache Kafka's controllers store those whatever their name.
 * Each broker has its own value, so that a slow one cannot overwrite a higher value of another.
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
