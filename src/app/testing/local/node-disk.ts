/** Injects faults into a node's simulated disk, and copies that disk's files to the real disk. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Volume } from '#foundation/simulated'
import type { NodeDisk } from '../api/faults.ts'
import { check, checkFields, milliseconds, oneOf } from '../arguments.ts'
import type { Stage } from '../stage/stage.ts'
import type { NodeProcess } from './node-process.ts'

export function diskOf(stage: Stage, { name, machine: { volume } }: NodeProcess): NodeDisk {
  return {
    slow(options) {
      checkFields('the options of slow', options, { flushMs: milliseconds })
      const { flushMs } = options
      check('flushMs', flushMs, milliseconds)
      volume.extraSyncMs += flushMs
      return stage.fault(`a flush on ${name} takes ${flushMs} ms`, () => {
        volume.extraSyncMs -= flushMs
      })
    },
    fill() {
      const effect = { kind: 'fail', code: 'NO_SPACE', afterBytes: 0 } as const
      const undo = volume.inject({ operations: ['write'], times: Infinity, effect })
      return stage.fault(`the disk of ${name} is full`, undo)
    },
    failNext(operation) {
      check('the disk operation', operation, oneOf('write', 'flush'))
      const operations = [operation === 'flush' ? 'sync' : 'write'] as const
      const undo = volume.inject({ operations, effect: { kind: 'fail', code: 'IO' } })
      return stage.fault(`one ${operation} on ${name} fails`, undo)
    },
  }
}

/** Copies a simulated file or directory to the real path `to`. */
export function copyOut(volume: Volume, from: string, to: string): void {
  const node = volume.node(from)
  if (node?.kind === 'directory') {
    mkdirSync(to, { recursive: true })
    for (const name of node.entries.keys()) copyOut(volume, `${from}/${name}`, join(to, name))
  } else if (node !== null) {
    const bytes = Buffer.alloc(node.image.sizeBytes)
    node.image.read(bytes, 0)
    writeFileSync(to, bytes)
  }
}
