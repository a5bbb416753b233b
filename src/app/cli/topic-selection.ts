import { InvalidArgumentError } from 'commander'
import type { TopicSelection } from '#client'
import { partitionsArgument } from './command-kit.ts'

/** Parses a repeated option such as `orders` or `orders:0,3,5-7`. */
export function topicSelection(
  text: string,
  previous: readonly TopicSelection[] | undefined,
): readonly TopicSelection[] {
  const colon = text.indexOf(':')
  const topic = colon < 0 ? text : text.slice(0, colon)
  if (topic === '') throw new InvalidArgumentError('It must be a topic, or topic:0,3,5-7.')
  const partitions = colon < 0 ? null : partitionsArgument(text.slice(colon + 1))
  return [...(previous ?? []), { topic, partitions }]
}
