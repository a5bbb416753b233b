/**
 * The stamps by which a cluster proves that it descends from its backup's newest point. Each broker
 * that has archived keeps them in a setting of its own, so that no two overwrite each other.
 */
import { configResourceTypes } from './image/configs.ts'
import type { ConfigResource, ConfigsImage } from './image/configs.ts'

export const STAMPS_KEY = 'backup.archive.stamps'

/** Those of all brokers, beginning with one broker's own. */
export function stampsIn(configs: ConfigsImage, brokerId: number): string[] {
  const lists = [configs.ofBroker(brokerId).get(STAMPS_KEY)]
  for (const { resource, values } of configs.resources()) {
    if (resource.type === configResourceTypes.BROKER) lists.push(values.get(STAMPS_KEY))
  }
  return [...new Set(lists.flatMap((list) => list?.split(',') ?? []))]
}

/** Whether a resource has got other stamps, and nothing else. Nobody but the archiver acts on that. */
export function isOnlyStamped(
  before: ConfigsImage,
  after: ConfigsImage,
  { type, name }: ConfigResource,
): boolean {
  const [old, now] = [before.of(type, name), after.of(type, name)]
  const isSame = (key: string): boolean => old.get(key) === now.get(key)
  if (type !== configResourceTypes.BROKER || isSame(STAMPS_KEY)) return false
  return [...old.keys(), ...now.keys()].every((key) => key === STAMPS_KEY || isSame(key))
}
