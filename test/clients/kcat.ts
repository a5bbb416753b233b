/** Runs kcat, and understands what it prints. */
import { required } from '../harness/install.ts'
import { runOk, type Finished } from '../harness/processes.ts'
import type { Corpus, CorpusRecord } from './corpus.ts'
import { installKcat } from './install.ts'
import { expectSameRecords, type ReadRecord } from './records.ts'

/** By default kcat waits only five seconds for metadata. */
const PATIENCE = ['-m', '120']

export function kcatAt(bootstrap: string) {
  return async (args: readonly string[], stdin = ''): Promise<Finished> => {
    await required(installKcat())
    return runOk('kcat', ['-b', bootstrap, ...PATIENCE, ...args], { stdin })
  }
}

/** Throws unless kcat finds exactly the corpus in the topic. */
export async function readWithKcat(
  bootstrap: string,
  topic: string,
  corpus: Corpus,
): Promise<void> {
  const args = ['-C', '-t', topic, '-o', 'beginning', '-e', '-q', '-f', FORMAT]
  const { stdoutBytes } = await kcatAt(bootstrap)(args)
  expectSameRecords(parse(stdoutBytes), corpus.records.map(asKcatPrints))
}

/** Partition, offset, timestamp, sizes of key and value, headers; then key and value as they are. */
const FORMAT = '%p %o %T %K %S %h\\n%k%s'

/** Reads what kcat printed in FORMAT. */
function parse(bytes: Buffer): ReadRecord[] {
  const records: ReadRecord[] = []
  let position = 0
  const take = (sizeBytes: number): Buffer | null => {
    if (sizeBytes < 0) return null
    position += sizeBytes
    return bytes.subarray(position - sizeBytes, position)
  }
  while (position < bytes.length) {
    const lineEnd = bytes.indexOf('\n', position)
    const fields = bytes.subarray(position, lineEnd).toString('latin1').split(' ')
    const [partition, offset, timestampMs, keySize, valueSize] = fields.slice(0, 5).map(Number)
    position = lineEnd + 1
    const key = take(keySize ?? -1)
    const value = take(valueSize ?? -1)
    const headers = [[fields.slice(5).join(' '), null]] as const
    records.push({
      partition: partition ?? -1,
      offset: offset ?? -1,
      timestampMs: timestampMs ?? -1,
      key,
      value,
      headers,
    })
  }
  return records
}

/** The record with its headers as the one text that kcat prints for them: a value ends at its first zero byte. */
function asKcatPrints(record: CorpusRecord): CorpusRecord {
  const printed = record.headers.map(([header, value]) => {
    const bytes = value ?? Buffer.from('NULL')
    const zero = bytes.indexOf(0)
    const shown = zero < 0 ? bytes : bytes.subarray(0, zero)
    return Buffer.concat([Buffer.from(`${header}=`), shown]).toString('latin1')
  })
  return { ...record, headers: [[printed.join(','), null]] }
}
