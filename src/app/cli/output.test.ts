import { readdirSync, readFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { expect, it } from 'vitest'
import { harmless, oneLine } from './output.ts'

const CONTROLS = String.fromCharCode(...Array.from({ length: 0xa0 }, (_, code) => code))

it('escapes control characters, except tabs and line feeds outside of names', () => {
  expect(harmless(CONTROLS).match(/\p{Cc}/gu)).toEqual(['\t', '\n'])
  expect(oneLine(CONTROLS)).toMatch(/^[ -~]+$/)
  expect(harmless('é 日本 \\')).toBe('é 日本 \\')
})

it('escapes a change of direction, in text and in names', () => {
  expect([harmless('a\u202Eb'), oneLine('a\u202Eb')]).toEqual(['a\\u202eb', 'a\\u202eb'])
})

it('keeps the values of JSON', () => {
  expect(JSON.parse(harmless(JSON.stringify(CONTROLS)))).toBe(CONTROLS)
})

/** The source files of all commands that match, with comments left out. */
function filesWith(pattern: RegExp): string[] {
  return readdirSync(import.meta.dirname, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && !name.endsWith('.test.ts'))
    .filter((name) => {
      const source = readFileSync(join(import.meta.dirname, name), 'utf8')
      return pattern.test(source.replaceAll(/^\s*(\/\/|\/?\*).*/gm, ''))
    })
    .map((name) => name.replaceAll(sep, '/'))
    .sort()
}

it('no command writes past output.ts: use printText, printJson, printTable or note', () => {
  expect(
    filesWith(/std(out|err)\.write|\bconsole\.\w+\(|\bwriteSync\(|node:(process|console)/),
  ).toEqual(['output.ts'])
  // The progress bar shows only numbers, and stdout.ts only listens for errors.
  expect(filesWith(/process\.std(out|err)(?!\.isTTY)/)).toEqual([
    'output.ts',
    'progress.ts',
    'stdout.ts',
  ])
  expect(filesWith(/\bwriteRecords\b/)).toEqual(['output.ts', 'record-printer.ts'])
})
