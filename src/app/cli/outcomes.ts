/**
 * Prints the result for each item of a command that acts on several topics, groups or partitions.
 */
import { errorMessage, errorName } from '#kafka/protocol'
import { KafkaError } from '#client'
import { noteMissing, printJson, printText } from './command-kit.ts'
import type { Format } from './command-kit.ts'
import { oneLine } from './output.ts'

export interface Outcome {
  readonly name: string
  readonly errorCode: number
  /** The broker's error message, if it sent one. */
  readonly errorMessage: string | null
  /** The action, worded to follow "Cannot" in an error message. */
  readonly action: string
  /** The text printed on success. */
  readonly done: string
  /** The JSON fields printed on success. */
  readonly details?: Readonly<Record<string, unknown>>
}

/**
 * Prints `{"<title>":[...]}` or a line for each; failures go to stderr and make the command fail.
 */
export function printOutcomes(format: Format, title: string, outcomes: readonly Outcome[]): void {
  const failed = outcomes.filter(({ errorCode }) => errorCode !== 0)
  if (format === 'json') printJson({ [title]: outcomes.map(toJson) })
  else {
    for (const outcome of outcomes) if (outcome.errorCode === 0) printText(oneLine(outcome.done))
  }
  for (const { action, errorCode, errorMessage: detail } of failed)
    noteMissing(new KafkaError(errorCode, action, detail))
}

function toJson({ name, errorCode, errorMessage: detail, details }: Outcome): unknown {
  if (errorCode === 0) return { name, ...details }
  const message = detail || errorMessage(errorCode)
  return { name, error: { code: errorName(errorCode), message } }
}
