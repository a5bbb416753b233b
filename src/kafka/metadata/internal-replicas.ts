/**
 * The state that the controller stores while it adds replicas to internal topics, so that the
 * leaders and the next controller know it too. Both keys are cluster-wide broker settings, and list
 * topic names.
 */
import type { ConfigsImage } from './image/configs.ts'

/** The controller is adding replicas to these topics. */
export const ADDING_REPLICAS_KEY = 'internal.topics.adding.replicas'
/** An operator has taken replicas from these topics since the last new broker registered. */
export const REDUCED_REPLICAS_KEY = 'internal.topics.reduced.replicas'

export type ReplicasKey = typeof ADDING_REPLICAS_KEY | typeof REDUCED_REPLICAS_KEY

export function topicsListedIn(configs: ConfigsImage, key: ReplicasKey): string[] {
  return (
    configs
      .ofDefaultBroker()
      .get(key)
      ?.match(/[^\s,]+/g) ?? []
  )
}
