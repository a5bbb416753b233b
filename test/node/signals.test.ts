/**
 * No signal that a terminal or an operator sends by habit ends a node as `kill -9` does.
 *
 * @module-tag ci
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { MAIN } from '../harness/command.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { Child, freePorts, projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

const children: Child[] = []
afterAll(() => {
  for (const child of children) child.kill('SIGKILL')
})

const hasStoppedCleanly = (logDir: string) => existsSync(join(logDir, '.kafka_cleanshutdown'))

function inTerminal(args: readonly string[]): Child {
  const script = join(projectRoot, 'test/harness/in-terminal.py')
  const child = new Child('python3', [script, process.execPath, MAIN, ...args])
  children.push(child)
  return child
}

async function exitCodeAfterClosing(terminal: Child): Promise<string | undefined> {
  terminal.endStdin()
  await terminal.ended
  return /^exit (.*)$/m.exec(terminal.stdout)?.[1]
}

async function localCluster(): Promise<{ args: string[]; logDir: string }> {
  const data = temporaryFolder('signals')
  const [kafka, http, controller] = await freePorts(3)
  const ports = `--kafka-port ${kafka} --http-port ${http} --controller-port ${controller}`
  const args = ['start', '--nodes', '1', '--data', data, ...ports.split(' ')]
  return { args, logDir: join(data, 'node-1') }
}

it('a node without a terminal, as under nohup, ignores SIGHUP and SIGUSR1, and stops at SIGQUIT', async () => {
  const node = await HighwaterNode.create({ env: { NODE_OPTIONS: '--inspect-port=0' } })
  await node.start()
  children.push(node.child)
  node.child.kill('SIGHUP')
  node.child.kill('SIGUSR1')
  await runOk(process.execPath, [MAIN, 'produce', 't', '-b', node.bootstrap], { stdin: 'alive\n' })
  expect(node.child.stderr).not.toContain('Debugger')

  const consumer = inTerminal(['consume', 't', '-b', node.bootstrap])
  await consumer.waitForOutput(/alive/, WAIT_MS)
  expect(await exitCodeAfterClosing(consumer)).toBe('0')

  node.child.kill('SIGQUIT')
  expect(await node.child.ended).toEqual({ code: 0, signal: null })
  expect(hasStoppedCleanly(node.logDir)).toBe(true)
})

it('test-cluster passes SIGHUP to its command, also without a terminal', async () => {
  const command = ['sh', '-c', 'echo running; exec sleep 60']
  const child = new Child(process.execPath, [MAIN, 'test-cluster', '--', ...command])
  children.push(child)
  await child.waitForOutput(/running/, WAIT_MS)
  process.kill(child.pid, 'SIGHUP')
  expect(await child.ended).toEqual({ code: 129, signal: null })
})

it('a cluster stops cleanly when its terminal closes', async () => {
  const { args, logDir } = await localCluster()
  const terminal = inTerminal(args)
  await terminal.waitForOutput(/bootstrap\.servers=/, WAIT_MS)
  expect(await exitCodeAfterClosing(terminal)).toBe('0')
  expect(hasStoppedCleanly(logDir)).toBe(true)
})

it('the nodes of a cluster stop cleanly after kill -9 of their supervisor', async () => {
  const { args, logDir } = await localCluster()
  const supervisor = new Child(process.execPath, [MAIN, ...args])
  children.push(supervisor)
  await supervisor.waitForOutput(/bootstrap\.servers=/, WAIT_MS)
  process.kill(supervisor.pid, 'SIGKILL')
  await expect.poll(() => hasStoppedCleanly(logDir), { timeout: WAIT_MS }).toBe(true)
})
