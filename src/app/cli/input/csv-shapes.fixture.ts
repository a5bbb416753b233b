/**
 * A program that reads large CSV of odd shapes, for a test that caps its heap. Its arguments are the
 * seed and the number of random tables. It exits with 1 if a result is wrong.
 */
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { CsvReader } from './csv-reader.ts'

const CHUNK_BYTES = 256 * 1024

/** The number of records, or the error's message. Only counts, so that memory is the reader's. */
function outcomeOf(text: string, onRecord: (json: string) => void = () => {}): string {
  const reader = new CsvReader({ number: 0 }, { keyField: null, typeOfField: undefined })
  const bytes = Buffer.from(text)
  let count = 0
  try {
    for (let at = 0; at < bytes.length + CHUNK_BYTES; at += CHUNK_BYTES) {
      const chunk = at < bytes.length ? bytes.subarray(at, at + CHUNK_BYTES) : null
      for (const { json } of reader.read(chunk)) {
        onRecord(json)
        count += 1
      }
    }
  } catch (error) {
    if ((error as Error).name !== 'InputError') throw error
    return (error as Error).message
  }
  return `${count} records`
}

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, at) => `c${at}`)

assert.match(outcomeOf(`a,b\n${','.repeat(1_000_000)}x\n`), /over 100000 cells/)
assert.match(outcomeOf(`a,b\n${'"",'.repeat(200_000)}x\n`), /over 100000 cells/)
assert.match(outcomeOf(`${namesOf(200_000).join(',')}\n`), /over 100000 cells/)
assert.equal(outcomeOf(`${namesOf(100_000).join(',')}\n${'1,'.repeat(99_999)}1`), '1 records')
assert.equal(outcomeOf(`a,b\n${'\n'.repeat(5_000_000)}1,2`), '1 records')
assert.equal(outcomeOf(`${',\n,,\n'.repeat(100_000)}a,b\n1,2`), '1 records')
assert.equal(outcomeOf(`a${','.repeat(90_000)}\n${'1\n'.repeat(20_000)}`), '20000 records')

// Each table has about a million bytes, in few or many columns, and in short or long cells.
const tables = fc.record({
  columnCount: fc.constantFrom(2, 30, 1000, 20_000),
  unit: fc.constantFrom('7', '7 ü', '7"', '7\r\n', '7,;\t|'),
  unitCount: fc.constantFrom(4, 30, 3000, 100_000),
  separator: fc.constantFrom(',', ';', '\t', '|'),
  lineEnd: fc.constantFrom('\n', '\r\n', '\r', '\n\n\n'),
})
await fc.assert(
  fc.property(tables, ({ columnCount, unit, unitCount, separator, lineEnd }) => {
    const names = namesOf(columnCount)
    const cell = unit.repeat(Math.min(unitCount, 200_000 / columnCount))
    const row = names.map(() => `"${cell.replaceAll('"', '""')}"`).join(separator) + lineEnd
    const rowCount = Math.ceil(1_000_000 / row.length)
    const wanted = JSON.stringify(Object.fromEntries(names.map((name) => [name, cell])))
    const text = names.join(separator) + lineEnd + row.repeat(rowCount)
    assert.equal(
      outcomeOf(text, (json) => assert.ok(json === wanted)),
      `${rowCount} records`,
    )
  }),
  { seed: Number(process.argv[2]), numRuns: Number(process.argv[3]), endOnFailure: true },
)
