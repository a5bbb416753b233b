/**
 * Highwater accepts `cleanup.policy=compact`, because many applications ask for it, but does not
 * compact. Operators must know that.
 */
import type { Telemetry } from '../../io/index.ts'
import { topicSettings } from '../../metadata/index.ts'
import type { BrokerSettings, MetadataImage } from '../../metadata/index.ts'
import { isInternalTopic } from '../../server/index.ts'

const NAMED_MAX = 10

interface Configuration {
  readonly image: MetadataImage
  readonly settings: BrokerSettings
}

/**
 * Logs one warning for those of `topics` that ask for compaction now and did not before. `before`
 * is null when the broker starts.
 */
export function warnOfCompaction(
  telemetry: Telemetry,
  topics: Iterable<{ readonly name: string }>,
  now: Configuration,
  before: Configuration | null,
): void {
  const names = [...new Set(Array.from(topics, ({ name }) => name))].filter(
    (name) => wantsCompaction(name, now) && (before === null || !wantsCompaction(name, before)),
  )
  if (names.length === 0) return
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : ''
  const message = `This version does not compact: topics with cleanup.policy=compact keep old values and deleted keys (${names.toSorted().slice(0, NAMED_MAX).join(', ')}${more})`
  telemetry.log('warn', 'topic.not_compacted', message, { topics: names.length })
}

/** Internal topics do not count: the operator did not choose their policy. */
function wantsCompaction(name: string, { image, settings }: Configuration): boolean {
  if (isInternalTopic(name) || image.topics.byName(name) === undefined) return false
  return topicSettings(image.configs.ofTopic(name), settings).cleanupCompact
}
