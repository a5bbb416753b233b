import { isDeepStrictEqual } from 'node:util'
import { Violation } from '../violation.ts'

export function check(isTrue: boolean, checker: string, problem: string): asserts isTrue {
  if (!isTrue) throw new Violation(checker, problem)
}

export function checkEqual(checker: string, found: unknown, wanted: unknown): void {
  if (!isDeepStrictEqual(found, wanted))
    throw new Violation(checker, `found ${JSON.stringify(found)}, wanted ${JSON.stringify(wanted)}`)
}
