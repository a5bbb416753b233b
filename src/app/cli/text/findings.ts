/** Formats the findings of the checks in the module `doctor` as text. */
import type { AllDisksLost, Finding } from '#operations/doctor'
import { oneLine } from '../output.ts'

const SHOWN_MAX = 5

/** Begins with an empty line. */
export function findingText({ severity, check, problem, evidence, advice }: Finding): string {
  const more = evidence.length - SHOWN_MAX
  return [
    '',
    `${severity} (${check}): ${problem}.`,
    ...evidence.slice(0, SHOWN_MAX).map(indented),
    ...(more > 0 ? [indented(`and ${more} more`)] : []),
    indented(`-> ${advice}.`),
  ].join('\n')
}

export function allDisksLostText({ sentence }: AllDisksLost): string {
  return `If all disks were lost now: ${oneLine(sentence)}`
}

export function indented(line: string): string {
  return `  ${oneLine(line)}`
}
