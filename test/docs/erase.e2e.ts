/** Follows the page on erasing, and searches every file of its three nodes and its embedded log. */
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { realDisk } from '../../src/storage/log/logs.fixture.ts'
import { filesWith } from '../harness/traces.ts'
import { follow } from './follow.ts'
import { stepsOfPage } from './pages.ts'

const PAGE = 'docs/operations/erase.md'
const [ERASED, KEPT] = ['ada@example.com', 'bob@example.com']

function search(folder: string, mark: string): string[] {
  return ['data', 'shop'].flatMap((name) => filesWith(realDisk, `${folder}/${name}`, mark))
}

function countIn(files: readonly string[], part: string): number {
  return files.filter((it) => it.includes(part)).length
}

test(`after ${PAGE}, no file has the address`, async () => {
  const steps = stepsOfPage(PAGE).filter((step) => step.kind !== 'skip')
  const searches: Array<{ erased: string[]; kept: string[] }> = []
  let compressedCount = 0
  await follow(PAGE, steps, (step, folder) => {
    if (!step.code.includes('topic create') && step !== steps.at(-1)) return
    const erased = search(folder, ERASED)
    compressedCount += erased.filter((it) => !readFileSync(it).includes(ERASED)).length
    searches.push({ erased, kept: search(folder, KEPT) })
  })
  const [before, after] = searches
  const topics = ['shop.meta', 'mails', 'mails.delayed', 'customers', 'visits']
  const counts = (files: readonly string[] = []) => topics.map((it) => countIn(files, `/${it}-`))
  expect(counts(before?.erased)).toEqual([3, 3, 3, 3, 3])
  const others = ['/shop-0/', '/shop/log-0/', '/shop/snapshot-']
  expect(others.map((it) => countIn(before?.erased ?? [], it))).toEqual([3, 1, 1])
  // A node creates its journal in the background, so not each has one in time.
  expect(countIn(before?.erased ?? [], 'highwater.journal')).toBeGreaterThan(0)
  expect(compressedCount, 'files in which a plain search misses it').toBeGreaterThan(0)
  expect(after?.erased).toEqual([])
  expect(counts(after?.kept)).toEqual([3, 3, 3, 3, 3])
  expect(countIn(after?.kept ?? [], '/shop/snapshot-')).toBe(2)
})
