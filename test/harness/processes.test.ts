import { expect, test } from 'vitest'
import { freePortRange, freePorts, runOk } from './processes.ts'

test('no port is given out twice, although nobody listens on it', async () => {
  const first = await freePortRange(100)
  const range = Array.from({ length: 100 }, (_, index) => first + index)
  const module = JSON.stringify(new URL('processes.ts', import.meta.url))
  const script = `console.log(JSON.stringify(await (await import(${module})).freePorts(500)))`
  const own = [...range, ...(await freePorts(200))]
  const { stdout } = await runOk(process.execPath, ['--input-type=module', '-e', script])
  expect(new Set([...own, ...JSON.parse(stdout)]).size).toBe(800)
})
