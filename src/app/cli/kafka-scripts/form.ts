/** The types and helpers for a form, which is one supported way to call one of Kafka's scripts. */
import { anchored, javaRegExp } from '#foundation/base'
import type { ClusterClient } from '#client'
import { UsageError } from '../failure.ts'
import type { Arguments } from './arguments.ts'

/** The commands to which a form can be translated. */
export type CommandName = 'acl' | 'cluster' | 'format' | 'group' | 'produce' | 'start'

/** Work whose output scripts read. It resolves with the lines that Kafka's tool would print. */
export type Task = (client: ClusterClient) => Promise<readonly string[]>

/** The arguments of `highwater`, or a task. */
export type Step = readonly [CommandName, ...string[]] | Task

/** One way to call a script. It takes the arguments that it understands, and throws UsageError. */
export type Form = (args: Arguments) => Step

/** The words for an option that may be absent. */
export function option(name: string, value: string | number | undefined): string[] {
  return value === undefined ? [] : [`${name}=${value}`]
}

/** Kafka's `--topic` is a regular expression for the whole name, with commas for alternatives (TopicFilter). */
export function topicFilter(pattern: string | undefined): (name: string) => boolean {
  if (pattern === undefined) return () => true
  const source = pattern.replaceAll(',', '|').replaceAll(/ |^["']+|["']+$/g, '')
  const expression = javaRegExp(source)
  if (expression === null) {
    throw new UsageError('--topic is no regular expression, or has syntax that only Java knows')
  }
  const whole = anchored(expression)
  return (name) => whole.test(name)
}

/** The names of the topics that pass the filter, sorted. */
export async function topicNames(
  client: ClusterClient,
  filter: (name: string) => boolean,
  excludesInternal = false,
): Promise<string[]> {
  const { topics } = await client.metadata(null)
  return topics
    .filter(({ isInternal }) => !(excludesInternal && isInternal))
    .map(({ name }) => name ?? '')
    .filter(filter)
    .sort()
}
