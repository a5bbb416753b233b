/** A reporter of vitest that appends a line of JSON to the file `TEST_RESULTS` for each test that has run. */
import { appendFileSync } from 'node:fs'
import type { Reporter, TestCase, TestModule } from 'vitest/node'

export interface Result {
  readonly file: string
  /** Null for a failure outside the tests: the file does not load, or a hook has thrown. */
  readonly name: string | null
  readonly startMs: number
  readonly durationMs: number
  /** The first line of its error, or null if it has passed. */
  readonly error: string | null
}

export default class ResultLines implements Reporter {
  onTestCaseResult(test: TestCase): void {
    const { state, errors } = test.result()
    if (state !== 'passed' && state !== 'failed') return
    const { startTime = 0, duration = 0 } = test.diagnostic() ?? {}
    write({
      file: test.module.relativeModuleId,
      name: test.fullName,
      startMs: startTime,
      durationMs: duration,
      error: state === 'passed' ? null : firstLine(errors[0]?.message),
    })
  }

  onTestModuleEnd(module: TestModule): void {
    const [error] = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors())
    if (error === undefined) return
    const file = module.relativeModuleId
    write({ file, name: null, startMs: 0, durationMs: 0, error: firstLine(error.message) })
  }
}

function firstLine(message = ''): string {
  return message.replace(/\n.*/s, '').slice(0, 160)
}

function write(result: Result): void {
  appendFileSync(process.env['TEST_RESULTS'] ?? '', `${JSON.stringify(result)}\n`)
}
