/**
 * `consume` finds records by key, header, field, text and time.
 *
 * @module-tag ci
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { TestCluster } from '#app/testing'
import { startRegistry } from '../console/content.ts'
import { produceAll, shopOrders } from '../console/shop.ts'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { MAIN } from '../harness/command.ts'
import { eventually } from '../harness/eventually.ts'
import { Child, projectRoot, temporaryFolder } from '../harness/processes.ts'
import type { Finished } from '../harness/processes.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

const ORDERS = [...shopOrders(300, Date.now())]
let kafka: TestCluster
let env: Record<string, string | undefined>

beforeAll(async () => {
  kafka = await startTestCluster({ brokers: 1, config: { 'num.partitions': 1 } })
  const client = new TestClient(kafka.bootstrap)
  const broken = {
    key: Buffer.from('0000002a', 'hex'),
    value: Buffer.from('0000000009ff', 'hex'),
    headers: [],
  }
  await produceAll(client, 'shop', [...ORDERS, broken])
  await client.close()
  env = {
    HIGHWATER_BOOTSTRAP: kafka.bootstrap,
    HIGHWATER_SCHEMA_REGISTRY: await startRegistry(),
    XDG_CONFIG_HOME: temporaryFolder('home'),
    NODE_OPTIONS: undefined,
  }
})
afterAll(() => kafka.close())

const argsOf = (line: string): string[] => ['consume', 'shop', '-f', '%k,', ...line.split(' ')]
const search = (line: string): Promise<Finished> => highwater(argsOf(line), { env })

// This order is an hour late, so it lies behind newer ones.
const LATE_MS = ORDERS[199]?.timestampMs ?? 0

it.each([
  ['--key ORDER-7 -i --header source=app', 'order-7,', '1 found in 301 records'],
  ['--key 42', '42,', '1 found in 301 records'],
  [
    '--field customer.id=customer-7 --since -2d --until -1d',
    'order-107,',
    /1 found in 20\d records/,
  ],
  [
    '--field customer.id=customer-7 --field lines.count=2',
    'order-7,order-207,',
    /1 record could not be decoded/,
  ],
  [`--since ${LATE_MS} --until ${LATE_MS + 1}`, 'order-199,', '1 found'],
  ['--grep SHIPPED --count 2', 'order-2,order-5,', '2 found in 6 records'],
  ['--field custmer.id=7 --header source', '', 'has the field "custmer.id"'],
  ['--offset -1 --since yesterday', '42,', /yesterday is .*T00:00:00.000Z/],
])('consume %s', async (line, keys, remark) => {
  const { code, stdout, stderr } = await search(line)
  expect([code, stdout]).toEqual([0, keys])
  expect(stderr).toMatch(remark)
})

it('fails if it finds nothing and could not judge every record', async () => {
  const { code, stdout, stderr } = await highwater(argsOf('--field id=7'), {
    env: { ...env, HIGHWATER_SCHEMA_REGISTRY: undefined },
  })
  expect([code, stdout]).toEqual([1, ''])
  expect(stderr).toMatch(/301 records could not be decoded.*cannot tell.*--schema-registry/s)
})

it.each([
  ['--key a -G g', 'Cannot search in a group'],
  ['--since -1h --until -2h', 'must end after it begins'],
])('consume %s is refused', async (line, cause) => {
  expect(await search(line)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(cause) as string,
  })
})

it('a search that follows runs until it is stopped, and then says how far it came', async () => {
  const child = new Child(process.execPath, [MAIN, ...argsOf('--key 42 --follow')], { env })
  await eventually('the record', () => child.stdout === '42,' || undefined)
  child.kill('SIGINT')
  expect(await child.ended).toMatchObject({ code: 0 })
  expect(child.stderr).toContain('stopped: 1 found in 301 records')
})

/** Searches on a pseudo-terminal, which needs Python, with stdout in a file. The last line has the exit code. */
function onTerminal(line: string, file: string): Child {
  const terminal = join(projectRoot, 'test/harness/in-terminal.py')
  const redirected = ['sh', '-c', 'exec "$@" > "$0"', file, process.execPath, MAIN, ...argsOf(line)]
  return new Child('python3', [terminal, ...redirected], { env })
}

const ERASE = '\u001b[K\r'

it('shows on a terminal how far it is, and erases that at its end', async () => {
  const child = onTerminal('--key nobody', '/dev/null')
  await child.ended
  expect(child.stdout.replaceAll(ERASE, '|')).toMatch(
    /^(0 found in \d+ records?, \d+ %\|)+\|.*0 found in 301 records\s+exit 0/,
  )
})

it('keeps its progress in view during an export, and Ctrl-C leaves what was found', async () => {
  const file = join(temporaryFolder('export'), 'found')
  const child = onTerminal('--key order-0 --follow', file)
  await eventually('the record', () => readFileSync(file, 'utf8') === 'order-0,' || undefined)
  await child.waitForOutput(/1 found/, WAIT_MS)
  child.write('\u0003')
  await child.ended
  expect(child.stdout.replaceAll(ERASE, '|')).toMatch(
    /^(1 found in \d+ records?\|)+\^C.*stopped: 1 found in \d+ records?\s+exit 0/,
  )
})
