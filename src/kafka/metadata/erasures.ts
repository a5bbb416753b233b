/**
 * The markers with which brokers tell the backup that they have erased records. Each broker has its
 * own setting, with an entry `TOPIC_ID:TOKEN` for each compacted topic in which it has erased
 * records. Each erasure has a new token.
 */
import { configResourceTypes } from './image/configs.ts'
import type { ConfigsImage } from './image/configs.ts'
import type { MetadataImage } from './image/image.ts'

export const ERASURES_KEY = 'backup.archive.erasures'

/** A value has at most 32,767 characters. One entry for all topics takes the place of more. */
const ENTRIES_MAX = 500
const ALL_TOPICS = '*'

/** One broker's tokens, by topic id. */
export function erasuresOf(settings: ReadonlyMap<string, string>): Map<string, string> {
  const entries = (settings.get(ERASURES_KEY) ?? '').matchAll(/([^,:]+):(\w+)/g)
  return new Map(Array.from(entries, ([, topicId = '', token = '']) => [topicId, token]))
}

/**
 * The setting's value, without the topics that are gone.
 *
 * @param token of the newest erasure
 */
export function formatErasures(
  tokens: ReadonlyMap<string, string>,
  { topics }: Pick<MetadataImage, 'topics'>,
  token: string,
): string {
  const kept = [...tokens].filter(([id]) => id === ALL_TOPICS || topics.byId(id) !== undefined)
  const entries = kept.length > ENTRIES_MAX ? [[ALL_TOPICS, token]] : kept
  return entries.map((entry) => entry.join(':')).join()
}

/** Gives all brokers' tokens for a topic. */
export function erasuresIn(configs: ConfigsImage): (topicId: string) => string[] {
  const brokers = [...configs.resources()]
    .filter(({ resource }) => resource.type === configResourceTypes.BROKER)
    .map(({ values }) => erasuresOf(values))
  return (topicId) =>
    brokers.flatMap((tokens) => [topicId, ALL_TOPICS].flatMap((id) => tokens.get(id) ?? []))
}
