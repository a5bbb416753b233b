import { expect, test } from 'vitest'
import { RetentionTable, settingsEntry } from './table.ts'

const limitOf = (table: RetentionTable): number => table.settings.readerLagMax

test('readers have no limit unless a program has chosen one', () => {
  expect(limitOf(new RetentionTable())).toBe(Number.MAX_SAFE_INTEGER)
  const storedDefault = new RetentionTable([{ type: 'settings', readerLagMax: 10_000_000 }])
  expect(limitOf(storedDefault)).toBe(Number.MAX_SAFE_INTEGER)
  for (const readerLagMax of [0, 5, 10_000_000]) {
    const chosen = new RetentionTable([settingsEntry({ readerLagMax })])
    expect(limitOf(new RetentionTable(chosen.entries))).toBe(readerLagMax)
  }
})
