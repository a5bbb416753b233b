/** test/package/shared-node.e2e.ts has the cases that need no wait of 30 s. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { nodeClock, nodeDisk } from '#foundation/io'
import { startNode } from '#app/node/embedded'
import { HOST_LOCK } from '../../../../src/app/node/address-file/format.ts'
import type { NodeError } from '../../../../src/app/node/embedded/errors.ts'
import { Standby } from '../../../../src/app/node/embedded/shared/standby.ts'

/** Lets a standby wait for two minutes while somebody else holds this lock, and tells no address. */
async function waitBehind(lock: string): Promise<NodeError | null> {
  const dir = mkdtempSync(join(tmpdir(), 'highwater-standby-'))
  const unlock = nodeDisk.lock(join(dir, lock))
  let minutes = 0
  const clock = vi.spyOn(nodeClock, 'monotonicMs').mockImplementation(() => minutes * 60_000)
  onTestFinished(() => {
    clock.mockRestore()
    unlock()
    rmSync(dir, { recursive: true })
  })
  const standby: Standby = new Standby({
    dir,
    setup: () => expect.unreachable('It must not start a node'),
    onFound() {
      if (++minutes > 2) standby.stop()
    },
    onDegraded() {},
    onLog() {},
  })
  return standby.ended
}

it('a guest waits as long as its host waits for the machines of cluster.join', async () => {
  expect(await waitBehind(HOST_LOCK)).toBeNull()
})

it('a guest gives up on a process that has the directory and does not share it', async () => {
  expect(await waitBehind('.lock')).toMatchObject({ code: 'LOCKED' })
})

it('a guest that reads no log is told why it has waited for ten seconds', async () => {
  const data = mkdtempSync(join(tmpdir(), 'highwater-standby-'))
  const unlock = nodeDisk.lock(join(data, HOST_LOCK))
  const after = nodeClock.after.bind(nodeClock)
  vi.spyOn(nodeClock, 'after').mockImplementation((delayMs, run) => after(delayMs / 100, run))
  const stop = new AbortController()
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => stop.abort())
  onTestFinished(() => {
    stop.abort()
    vi.restoreAllMocks()
    unlock()
    rmSync(data, { recursive: true })
  })
  const starting = startNode({ data, shared: true, signal: stop.signal })
  await expect(starting).rejects.toMatchObject({ code: 'ABORTED' })
  expect(warn.mock.calls[0]?.[0]).toMatch(/another process is starting its node/)
})
