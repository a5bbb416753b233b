/** The guest's Docker, for clients that run outside it at full speed. */
import assert from 'node:assert/strict'
import { join } from 'node:path'

import { run } from '../../../harness/processes.ts'
import { saveImage } from '../../image/archive.ts'
import type { Image } from '../../image/build.ts'
import { INPUT } from '../disks.ts'
import { GUEST_ADDRESS, GUEST_WAIT_MS } from '../guest.ts'
import type { Guest } from '../guest.ts'

const ADDRESS = `${GUEST_ADDRESS}:2375`
/** Testcontainers looks for other engines there, and in the home folder. It must find only the guest's. */
const WITHOUT_SOCKETS = [
  'unshare',
  '--mount',
  'sh',
  '-c',
  'mount -t tmpfs none /run && exec "$@"',
  '-',
]

export function addImage(image: Image, input: string): Promise<void> {
  // At Docker's default interval. Under emulation, a check every 5 s would keep a processor busy.
  const Healthcheck = { Test: image.config.Healthcheck.Test }
  return saveImage(image, join(input, 'docker.tar'), { 'highwater:latest': { Healthcheck } })
}

/** Loads the image, and opens Docker's API to the private network. */
export async function serveDocker(guest: Guest): Promise<void> {
  await guest.runOk(`
    docker load -i ${INPUT}/docker.tar
    systemd-run --socket-property=ListenStream=${ADDRESS} /usr/lib/systemd/systemd-socket-proxyd /run/docker.sock`)
}

/** Runs a program in the guest's network, and returns its output. */
export async function runClient(
  hub: readonly string[],
  cwd: string,
  command: readonly string[],
): Promise<string> {
  const env = {
    HOME: cwd,
    DOCKER_HOST: `tcp://${ADDRESS}`,
    // Node's module removes a container that fails to start. This prints what it has said.
    DEBUG: 'testcontainers:containers',
    // Both need images from a registry.
    TESTCONTAINERS_RYUK_DISABLED: 'true',
    TESTCONTAINERS_CHECKS_DISABLE: 'true',
  }
  const variables = Object.entries({ ...env, PATH: process.env['PATH'] }).map((it) => it.join('='))
  const args = ['-i', ...variables, ...hub, ...WITHOUT_SOCKETS, ...command]
  const { code, stdout, stderr } = await run('env', args, { cwd, timeoutMs: GUEST_WAIT_MS })
  assert.equal(code, 0, `${stdout}\n${stderr}`)
  return stdout
}
