/**
 * `highwater txn`, `doctor` and `consume` on logs with transactions.
 *
 * @module-tag ci
 */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { FetchLoop } from '#client/consumer'
import { findHanging } from '#client/transactions'
import type { TestCluster } from '#app/testing'
import { waitTeller } from '../../src/app/cli/commands/consume/waits.ts'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { commitInTransaction } from '../harness/groups.ts'
import type { Finished } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import { eagerCleaning, ManualProducer, withoutVerification } from '../harness/transactions.ts'

let kafka: TestCluster
let client: TestClient

beforeAll(async () => {
  const config = { ...withoutVerification, ...eagerCleaning }
  kafka = await startTestCluster({ brokers: 1, config })
  client = new TestClient(kafka.bootstrap)
})

afterAll(async () => {
  await client.close()
  await kafka.close()
})

function hw(command: string): Promise<Finished> {
  return highwater([...command.split(' '), '-b', kafka.bootstrap])
}

async function ok(command: string): Promise<string> {
  const { code, stdout, stderr } = await hw(command)
  expect(code, stderr).toBe(0)
  return stdout
}

async function expectFailure(command: string, exitCode: number, message: string): Promise<void> {
  const { code, stderr } = await hw(command)
  expect(stderr).toContain(message)
  expect(code).toBe(exitCode)
}

/** Creates a topic, and a producer whose transactional id is `TOPIC-writer`. */
async function writerOf(topic: string, settings = {}): Promise<ManualProducer> {
  await client.createTopic(topic, { configs: settings })
  return ManualProducer.start(client, `${topic}-writer`, topic)
}

describe('txn', () => {
  it('lists, describes and aborts a running transaction', async () => {
    const writer = await writerOf('running')
    await writer.send('k:a')
    expect(await ok('txn list')).toMatch(/^running-writer +Ongoing/m)
    expect(await ok('txn list --state Empty')).not.toContain('running-writer')
    expect(await ok('txn describe running-writer')).toMatch(/Ongoing .* 900000 +running-0$/m)
    expect(await ok('txn hanging -t running')).toContain('No transaction hangs')
    await expectFailure('txn abort -t running -p 0 --start-offset 0', 1, 'No hanging transaction')
    expect(await ok('txn abort running-writer --dry-run')).toMatch(/wrote to running-0\n.*fenced/)
    await ok('txn abort running-writer')
    await expect(writer.end('commit')).rejects.toThrow('PRODUCER_FENCED')
    await expectFailure('txn abort running-writer', 1, 'Its state is Empty')
  })

  it('finds a hanging transaction, names its owner, and aborts it', async () => {
    const writer = await writerOf('stuck')
    await writer.send('k:a')
    await writer.end('commit')
    await writer.sendUnannounced('k:late')
    const other = await ManualProducer.start(client, 'other', 'stuck')
    await other.send('k:b')
    await other.end('commit')

    const found = await hw('txn hanging --format json')
    expect(found.code).toBe(1)
    expect(JSON.parse(found.stdout)).toMatchObject({
      hanging: [{ topic: 'stuck', partition: 0, startOffset: 2, ...writer.identity }],
    })
    expect((await hw('doctor')).stdout).toMatch(
      /critical \(hanging-transactions\).*\n +stuck-0 from offset 2: .*"stuck-writer"/,
    )
    const blocked = await hw('consume stuck -e')
    expect(blocked.stdout).toBe('a\n')
    expect(blocked.stderr).toContain('stopping at offset 2 of 5')

    await ok('txn abort -t stuck -p 0 --start-offset 2')
    expect(await ok('consume stuck -e')).toBe('a\nb\n')
  })

  it('does not report a transaction that ends during the search', async () => {
    const writer = await writerOf('quick')
    await writer.send('k:a')
    const lookup = vi.spyOn(client, 'transactionCoordinator').mockImplementation(async (id) => {
      lookup.mockRestore()
      await writer.end('commit')
      return client.transactionCoordinator(id)
    })
    expect(await findHanging(client, [{ topic: 'quick', partition: 0 }])).toEqual([])
  })

  it('names the cause of bad input', async () => {
    await expectFailure('txn list --state Open', 2, "state 'Open'")
    await expectFailure('txn abort nobody', 1, 'TRANSACTIONAL_ID_NOT_FOUND')
    await expectFailure('txn abort nobody -p 0', 2, 'either a transactional id')
  })
})

describe('a number of records', () => {
  /** a0 b1 (2) aborted 3-22 (23) c24 (25) d26 (27), and an open transaction from 28 on. */
  async function writeGaps(topic: string): Promise<ManualProducer> {
    const writer = await writerOf(topic)
    for (const lines of [['k:a', 'k:b'], Array<string>(20).fill('k:x'), ['k:c'], ['k:d']]) {
      await writer.send(...lines)
      await writer.end(lines.length > 2 ? 'abort' : 'commit')
    }
    await writer.send('k:open')
    return writer
  }

  it('leaves out markers, aborted records and open transactions', async () => {
    const writer = await writeGaps('gaps')
    const read = async (range: string): Promise<string> =>
      (await ok(`consume gaps -e -o ${range}`)).replaceAll('\n', '')
    const all = ['a', 'b', 'c', 'd']
    for (const count of [1, 2, 3, 4, 5]) {
      expect(await read(`-${count}`)).toBe(all.slice(-count).join(''))
      expect(await read(`+${count}`)).toBe(all.slice(count).join(''))
    }
    expect(await read('+1..-1')).toBe('bc')
    expect(await read('-4 --isolation read_uncommitted')).toBe('xcdopen')
    expect(await read('-3 -G gaps')).toBe('bcd')

    const moved = async (how: string): Promise<string | undefined> =>
      /"offset":(\d+)/.exec(await ok(`group seek gaps ${how} --execute --format json`))?.[1]
    expect(await moved('--to -1')).toBe('26')
    expect(await moved('--shift -2')).toBe('1')
    expect(await moved('--shift 1')).toBe('24')
    const script = 'kafka-script kafka-consumer-groups --group gaps --topic gaps --reset-offsets'
    const { stdout } = await highwater(
      `${script} --shift-by 1 --export --bootstrap-server ${kafka.bootstrap}`.split(' '),
    )
    expect(stdout).toContain('gaps,0,25')

    await ok('topic trim gaps --before -3 --execute')
    expect(await read('start')).toBe('bcd')
    expect(await read('-9')).toBe('bcd')
    await writer.end('abort')
  })

  it('is not waited for in silence', async () => {
    const writer = await writerOf('blocked')
    await writer.send('k:open')
    await client.createTopic('short')
    const plans = ['blocked', 'short'].map((topic) => ({ topic, partition: 0, from: 0, to: 5 }))
    const said: string[] = []
    const stop = new AbortController()
    const onWait = waitTeller((message) => {
      if (!message.includes('leader') && said.push(message) === 2) stop.abort()
    })
    const options = { signal: stop.signal, take: async () => null, warn: () => {}, onWait }
    await new FetchLoop(client, plans, { ...options, isolation: 'read_committed' }).run()
    expect(said).toEqual([
      expect.stringContaining('an open transaction to end: blocked-0 at offset 0'),
      expect.stringContaining('the rest of the range: the log ends in short-0 at offset 0'),
    ])
    await writer.end('abort')
  })
})

describe('consume', () => {
  it('reaches an end that is a marker, aborted data or a gap left by cleaning', async () => {
    const writer = await writerOf('ends', { 'segment.ms': '1' })
    await writer.send('k:a')
    await writer.end('commit')
    await writer.send('k:b', 'k:c')
    await writer.end('abort')
    const uncommitted = 'consume ends -o ..4 --isolation read_uncommitted'
    expect(await ok(uncommitted)).toBe('a\nb\nc\n')
    expect(await ok('consume ends -e')).toBe('a\n')

    await ok('topic alter ends --set cleanup.policy=compact')
    await writer.send('k:in a new segment')
    await writer.end('abort')
    await eventually('cleaning', async () => ((await ok(uncommitted)) === 'a\n' ? true : undefined))
    expect(await ok('consume ends -e -o -1')).toBe('a\n')
    expect(await ok('consume ends -e -G ends')).toBe('a\n')
    expect(await ok('group describe ends')).toContain('lag 0')
  })

  it('does not start at an offset that an open transaction is about to replace', async () => {
    const writer = await writerOf('pending')
    await writer.send('k:a', 'k:b')
    await writer.end('commit')
    await commitInTransaction(client, writer, 'pending', {
      topic: 'pending',
      partition: 0,
      offset: 1,
    })
    const reading = ok('consume pending -e -G pending --timeout 5m')
    await eventually('the member', async () =>
      (await ok('group describe pending')).includes('Stable') ? true : undefined,
    )
    await writer.end('commit')
    expect(await reading).toBe('b\n')
  })
})
