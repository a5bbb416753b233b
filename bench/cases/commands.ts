/** The CPU time of `produce`, `consume` and `log move`, beside kcat with the usual libraries. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as Embedded from '#libraries/embedded-log'
import { installKcat } from '../../test/clients/install.ts'
import { installFromNpm } from '../../test/harness/install.ts'
import { projectRoot, runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { LOADS } from '../commands/loads.ts'
import type { Load } from '../commands/loads.ts'
import { orders, RARE_WORD, SCHEMAS } from '../commands/orders.ts'
import { childrenCpuSeconds, median } from '../lib/figures.ts'
import { chosen } from '../lib/options.ts'
import type { BenchOptions } from '../lib/options.ts'
import { createTopic, startHighwater } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { verifyEnds } from '../lib/verify.ts'

const RECORDS_PER_MS = 125
const PEER_LIBRARIES = ['avsc@5.7.9', 'protobufjs@8.8.1']
const FUNCTIONS = `set -o pipefail
highwater() { "$NODE" "$CHECKOUT/bin/highwater.cjs" "$@" -b $BROKER; }
codec() { "$NODE" "$CHECKOUT/bench/commands/codec-program.ts" "$@" "$MODULES"; }`

interface Stage {
  readonly folder: string
  readonly port: number
  readonly lines: readonly string[]
  readonly modules: string
}

export async function commandsCase(table: Table, options: BenchOptions): Promise<void> {
  const loads = chosen(LOADS, options.loads)
  const { missing } = await installKcat()
  if (missing) throw new Error(`The case commands needs kcat: ${missing}`)
  const modules = await installFromNpm(PEER_LIBRARIES)
  const lines = orders(Math.ceil(RECORDS_PER_MS * options.durationMs))
  const folder = writeInputs(lines)
  const node = await startHighwater()
  const stage = { folder, port: node.port, lines, modules }
  // Null is the peer.
  const checkouts = [projectRoot, null, ...options.against]
  try {
    for (const load of loads) {
      if (load.filledBy) await bash(stage, load, `highwater produce $FILLED ${load.filledBy}`)
      const seconds = checkouts.map((): number[] => [])
      for (let round = 0; round < options.rounds; round++) {
        for (const [index, checkout] of checkouts.entries())
          seconds[index]?.push(await measure(stage, load, checkout, `run-${round}-${index}`))
      }
      const [ours = NaN, peer = NaN, ...others] = seconds.map(median)
      table.row({
        [`CPU s for ${lines.length} records`]: load.name,
        Highwater: ours.toFixed(2),
        peer: peer.toFixed(2),
        ratio: (ours / peer).toFixed(2),
        ...Object.fromEntries(options.against.map((it, at) => [it, others[at]?.toFixed(2) ?? ''])),
        'the peer is': load.peerName,
      })
    }
  } finally {
    await node.stop()
    rmSync(folder, { recursive: true, force: true })
  }
}

function writeInputs(lines: readonly string[]): string {
  const folder = temporaryFolder('commands')
  const files = {
    ...SCHEMAS,
    'orders.jsonl': lines.join('\n'),
    'keyed.txt': lines.map((line, id) => `${id}|${line}`).join('\n'),
    'rare.jsonl': lines.filter((line) => line.includes(RARE_WORD)).join('\n'),
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), `${text}\n`)
  return folder
}

/** The CPU seconds of one run, without the node's. Throws if its result is wrong. */
async function measure(
  stage: Stage,
  load: Load,
  checkout: string | null,
  run: string,
): Promise<number> {
  const { folder, port, lines } = stage
  const topic = `${load.name}-${run}`
  if (load.movesLog && checkout) await writeLog(checkout, join(folder, topic), lines)
  else if (!load.prints) await createTopic(port, topic, 1)
  const before = childrenCpuSeconds()
  const command = `{ ${checkout ? load.ours : load.peer}; } > output`
  await bash(stage, load, command, { TOPIC: topic, CHECKOUT: checkout ?? projectRoot })
  const seconds = childrenCpuSeconds() - before
  if (!load.prints) {
    await verifyEnds(port, topic, 1, lines.length)
    await bash(stage, load, `highwater topic delete ${topic} --yes --force; rm -rf ${topic}`)
  } else {
    const found = readFileSync(join(folder, 'output'))
    const wanted = readFileSync(join(folder, load.prints))
    // protobufjs prints the fields in another order.
    if (checkout ? !found.equals(wanted) : found.length !== wanted.length)
      throw new Error(`${load.name}: the output of ${checkout ?? load.peerName} is wrong`)
  }
  return seconds
}

function bash({ folder, port, modules }: Stage, load: Load, command: string, more = {}) {
  const env = {
    ...process.env,
    NODE: process.execPath,
    CHECKOUT: projectRoot,
    MODULES: modules,
    BROKER: `127.0.0.1:${port}`,
    FILLED: load.name,
    ...more,
  }
  return runOk('bash', ['-ec', `${FUNCTIONS}\n${command}`], { cwd: folder, env })
}

/** Each checkout writes the log that it moves, because it may not know another's format. */
async function writeLog(checkout: string, path: string, lines: readonly string[]): Promise<void> {
  const entry = pathToFileURL(join(checkout, 'dist', 'log', 'index.js')).href
  const log = await ((await import(entry)) as typeof Embedded).openLog(path)
  for (let at = 0; at < lines.length; at += 1000)
    await log.commitAll(lines.slice(at, at + 1000).map((value) => ({ value })))
  await log.close()
}
