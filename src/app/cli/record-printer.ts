/** Prints consumed records, up to a maximum count. What a `RecordDecoder` has decoded is printed decoded. */
import type { ConsumedRecord, RecordSource } from '#client'
import type { FetchedBatch } from '#client/consumer'
import { toJsonLine } from '#client/decoding'
import type { DecodedRecord, RecordDecoder } from '#client/decoding'
import { UsageError } from './failure.ts'
import { harmless, writeRecords } from './output.ts'
import { ByteBuilder } from './text/byte-builder.ts'
import { RecordFormat } from './text/record-format.ts'

type WriteRecord = (
  out: ByteBuilder,
  source: RecordSource,
  record: DecodedRecord<ConsumedRecord>,
) => void

const TEXT_FORMAT = '%s\\n'

export class RecordPrinter {
  readonly #write: WriteRecord
  readonly #out = new ByteBuilder()
  readonly #decoder: RecordDecoder | null
  #left: number

  /**
   * @param format `text`, `json` or a format string
   * @param nullText stands for a key or value that is null
   * @throws UsageError
   */
  constructor(
    format: string,
    nullText: string,
    countMax: number,
    decoder: RecordDecoder | null = null,
  ) {
    this.#decoder = decoder
    this.#write = writerFor(format, nullText, process.stdout.isTTY)
    this.#left = countMax
  }

  /** How many more records {@link print} takes. */
  get left(): number {
    return this.#left
  }

  /**
   * The `take` callback of {@link FetchLoop}. Returns null to continue, or the first unprinted
   * offset to stop.
   */
  async print({ source, records, offsetEnd }: FetchedBatch): Promise<number | null> {
    const first = records[0]?.offset ?? offsetEnd
    if (this.#left <= 0) return first
    const wanted = records.length < this.#left ? records : records.slice(0, this.#left)
    this.#left -= wanted.length
    // If stdout is closed, nobody read these records, so a group must not commit them.
    if (!(await this.printAll(source, wanted))) return first
    if (this.#left > 0) return null
    return records[wanted.length]?.offset ?? offsetEnd
  }

  /** Prints without regard to the count. Resolves when they are written; false if stdout is closed. */
  async printAll(source: RecordSource, records: readonly ConsumedRecord[]): Promise<boolean> {
    const shown = this.#decoder === null ? records : await this.#decoder.decode(source, records)
    for (const record of shown) this.#write(this.#out, source, record)
    return writeRecords(this.#out.take())
  }
}

function writerFor(format: string, nullText: string, isForTerminal: boolean): WriteRecord {
  if (format === 'json') {
    const shown = isForTerminal ? harmless : (line: string) => line
    return (out, source, record) => out.text(`${shown(toJsonLine(source, record))}\n`)
  }
  if (format !== 'text' && !format.includes('%') && !format.includes('\\')) {
    throw new UsageError(
      `Cannot use the format '${format}': wanted text, json, or a format string such as '%k %s\\n'`,
    )
  }
  const compiled = new RecordFormat(format === 'text' ? TEXT_FORMAT : format, {
    nullText,
    isForTerminal,
  })
  return (out, source, record) => compiled.write(out, source, record)
}
