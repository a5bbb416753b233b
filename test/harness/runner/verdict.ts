/**
 * The last word of a test run: `N passed, N failed, N skipped`. It also fails the run for what
 * vitest lets pass: a process that is left behind and, beyond the depth `quick`, a skip that is not listed.
 * Such a run takes long, so it also tells at once why a test has failed. Tests that wait for a greater
 * depth count as skipped, and need no entry in the list.
 */
import type { TestError } from 'vitest'
import type { Reporter, TestCase, TestModule, Vitest } from 'vitest/node'

import { depth, isLong, isTooDeep } from '../depth.ts'
import { ALLOWED_SKIPS } from './allowed-skips.ts'
import { endLeftBehind } from './left-behind.ts'

export class Verdict implements Reporter {
  #vitest!: Vitest

  onInit(vitest: Vitest): void {
    this.#vitest = vitest
  }

  onTestCaseResult(test: TestCase): void {
    const result = test.result()
    if (result.state === 'failed') this.#tellAtOnce(nameOf(test), result.errors)
  }

  onTestModuleEnd(file: TestModule): void {
    this.#tellAtOnce(file.relativeModuleId, errorsOutsideTests(file))
  }

  async onTestRunEnd(files: readonly TestModule[], unhandled: readonly unknown[]): Promise<void> {
    const pattern = this.#vitest.getGlobalTestNamePattern()
    const named = files
      .flatMap((file) => [...file.children.allTests()])
      .filter((test) => pattern?.test(test.fullName) ?? true)
    const tests = named.filter((test) => !waitsForDepth(test))
    const ended = (state: string): TestCase[] => tests.filter((it) => it.result().state === state)
    // A hook that fails skips its tests, and counts as a failure already.
    const skipped = ended('skipped').filter((test) => !hasFailedOutsideTests(test.module))
    const leftBehind = await endLeftBehind(process.env['TEST_RUN_FOLDER'] ?? '')

    const failures = [
      ...ended('failed').map(nameOf),
      ...ended('pending').map((test) => `never ended: ${nameOf(test)}`),
      ...files.filter(hasFailedOutsideTests).map((file) => file.relativeModuleId),
      ...skipped.filter(isForbidden).map((test) => `skipped: ${describeSkip(test)}`),
      ...leftBehind.map((command) => `left behind: ${command}`),
      ...unhandled.map(() => 'an error that no test has caught'),
    ]
    if (failures.length > 0) process.exitCode = 1

    const allowed = skipped.filter((test) => !isForbidden(test))
    const deeper = named.length - tests.length
    const lines = [
      ...allowed.map((test) => `skipped: ${describeSkip(test)}`),
      ...failures.map((failure) => `FAILED ${failure}`),
      ...(deeper > 0 ? [`${deeper} skipped tests need a greater TEST_DEPTH than ${depth}`] : []),
      ...(isLong ? [`To repeat: TEST_DEPTH=long TEST_SEED=${process.env['TEST_SEED']}`] : []),
      `${ended('passed').length} passed, ${failures.length} failed, ${allowed.length + deeper} skipped`,
    ]
    this.#vitest.logger.log(lines.join('\n'))
  }

  #tellAtOnce(name: string, errors: readonly TestError[]): void {
    if (depth === 'quick' || errors.length === 0) return
    this.#vitest.logger.error(`Why ${name} has failed:`)
    for (const error of errors) this.#vitest.logger.printError(error)
  }
}

function waitsForDepth(test: TestCase): boolean {
  return test.tags.some(isTooDeep) && test.result().state === 'skipped'
}

function nameOf(test: TestCase): string {
  return `${test.module.relativeModuleId} > ${test.fullName}`
}

function describeSkip(test: TestCase): string {
  const result = test.result()
  const reason = (result.state === 'skipped' ? result.note : undefined) ?? listed(test)?.reason
  return reason === undefined ? nameOf(test) : `${nameOf(test)} (${reason})`
}

function listed(test: TestCase): { readonly reason: string } | undefined {
  return ALLOWED_SKIPS.find((allowed) => allowed.test.test(nameOf(test)))
}

function isForbidden(test: TestCase): boolean {
  return depth !== 'quick' && listed(test) === undefined
}

function hasFailedOutsideTests(file: TestModule): boolean {
  return errorsOutsideTests(file).length > 0
}

/** It does not load, or a hook has thrown. */
function errorsOutsideTests(file: TestModule): TestError[] {
  return [file, ...file.children.allSuites()].flatMap((suite) => suite.errors())
}
