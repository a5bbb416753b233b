/**
 * The first start of a real node: on other ports, and beside the data of an earlier one.
 *
 * @module-tag ci
 */
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { startNode } from '#app/node/embedded'
import { highwater } from '../harness/cli.ts'
import { MAIN } from '../harness/command.ts'
import { Child, freePorts, temporaryFolder } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

async function freePortOptions(): Promise<string[]> {
  const [kafka, http] = await freePorts(2)
  return [`--kafka-port=${kafka}`, `--http-port=${http}`]
}

/** Starts a node for one command. */
async function runOn(data: string, ...command: string[]) {
  const [kafka, http] = await freePorts(2)
  const options = [`--data=${data}`, `--kafka-port=${kafka}`, `--http-port=${http}`]
  const node = new Child(process.execPath, [MAIN, 'start', ...options])
  await node.waitForOutput(/Highwater is ready/, WAIT_MS)
  expect(node.stdout).toContain(`Kafka on 127.0.0.1:${kafka}, HTTP on 127.0.0.1:${http},`)
  const { stdout } = await highwater([...command, '-b', `127.0.0.1:${kafka}`])
  await node.stop()
  return { stdout, log: node.stderr }
}

/** Runs a start that must be refused. */
async function refusalOf(...options: string[]): Promise<string> {
  const node = new Child(process.execPath, [MAIN, 'start', ...options])
  await node.waitForOutput(/Cannot |is ready/, WAIT_MS)
  await node.stop()
  return node.stderr
}

it('a node on the ports of its options does not begin above its data, which stays whole', async () => {
  const volume = temporaryFolder('volume')
  // The name is also that of a partition's folder.
  const old = join(volume, 'kafka-0')
  await runOn(old, 'topic', 'create', 'orders')
  expect(await refusalOf(`--data=${volume}`, ...(await freePortOptions()))).toContain(
    `Cannot format ${volume}: there is a node's data in ${old}. `,
  )
  expect(readdirSync(volume)).toEqual(['kafka-0'])
  const cluster = await refusalOf(`--data=${volume}`, '--nodes=2', ...(await freePortOptions()))
  expect(cluster).toContain(`there is a node's data in ${old}. `)
  const back = await runOn(old, 'topic', 'list')
  expect(back.stdout).toContain('orders')
  expect(back.log).not.toContain('node.data.misplaced')
})

it('format refuses a log dir that has data below it', async () => {
  const volume = temporaryFolder('volume')
  const format = (dir: string) => highwater(['format', '-t', 'mine', `--set=log.dirs=${dir}`])
  expect(await format(`${volume}/data`)).toMatchObject({ code: 0, stderr: '' })
  expect(await format(volume)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`there is a node's data in ${volume}/data. `),
  })
})

it('no way to begin a node creates a log dir with a comment in its name', async () => {
  const folder = temporaryFolder('comment')
  const data = join(folder, 'data # the big disk')
  const config = join(folder, 'server.properties')
  writeFileSync(config, `log.dirs=${data.replaceAll('\\', '/')}\n`)
  const advice = 'A comment needs a line of its own'
  const ports = await freePortOptions()
  expect(await refusalOf(`--config=${config}`, ...ports)).toContain(advice)
  expect(await refusalOf(`--data=${data}`, '--nodes=2', ...ports)).toContain(advice)
  expect((await highwater(['format', '-t', 'mine', `--set=log.dirs=${data}`])).stderr).toContain(
    advice,
  )
  for (const shared of [false, true]) {
    await expect(startNode({ data, shared })).rejects.toMatchObject({
      code: 'INVALID_CONFIG',
      message: expect.stringContaining(advice),
    })
  }
  expect(readdirSync(folder)).toEqual(['server.properties'])
})
