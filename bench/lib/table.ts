import { writeFileSync } from 'node:fs'
import CliTable from 'cli-table3'

export type Row = Readonly<Record<string, string | number>>

/** Prints each row as it comes, and all of them as one table at the end. */
export class Table {
  readonly #rows: Row[] = []
  readonly #notes: string[] = []
  readonly #misses: string[] = []
  readonly #file: string | undefined

  /** @param file gets all rows so far, as JSON, whenever one is added */
  constructor(file?: string) {
    this.#file = file
  }

  row(row: Row): void {
    this.#rows.push(row)
    if (this.#file !== undefined) writeFileSync(this.#file, JSON.stringify(this.#rows, null, 2))
    console.error(
      Object.entries(row)
        .map(([key, value]) => `${key}: ${value}`)
        .join('   '),
    )
  }

  /** Something that holds for the whole case. */
  note(text: string): void {
    this.#notes.push(text)
    console.error(text)
  }

  /** Something that is required and does not hold. The other cases go on, but the command fails. */
  miss(text: string): void {
    this.#misses.push(`FAILED: ${text}`)
    console.error(`FAILED: ${text}`)
  }

  get hasMisses(): boolean {
    return this.#misses.length > 0
  }

  print(): void {
    const bySet = Map.groupBy(this.#rows, (row) => Object.keys(row).join('|'))
    for (const rows of bySet.values()) {
      const head = Object.keys(rows[0] ?? {})
      const table = new CliTable({ head, style: { head: [], border: [] } })
      for (const row of rows) table.push(head.map((key) => String(row[key] ?? '')))
      console.log(table.toString())
    }
    for (const note of [...this.#notes, ...this.#misses]) console.log(note)
  }
}
