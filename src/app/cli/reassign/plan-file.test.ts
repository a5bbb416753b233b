import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { parsePlan, planAsJson, readPlan } from './plan-file.ts'

const plan = [
  { topic: 'orders', partition: 0, replicas: [1, 2, 3] },
  { topic: 'orders', partition: 1, replicas: [2] },
]

describe('a plan', () => {
  it('is read as it was written', () => {
    expect(parsePlan(JSON.stringify(planAsJson(plan)))).toEqual(plan)
  })

  it('is read from a file that PowerShell wrote', async () => {
    const file = join(mkdtempSync(join(tmpdir(), 'highwater-plan-')), 'plan.json')
    writeFileSync(file, `\ufeff${JSON.stringify(planAsJson(plan), null, 2)}\r\n`, 'utf16le')
    expect(await readPlan(file)).toEqual(plan)
    writeFileSync(file, '{"version":1,"partitions":[{"topic":"\u00e9"}]}', 'latin1')
    await expect(readPlan(file)).rejects.toThrow('0xe9')
  })

  it("is read from Kafka's own tool", () => {
    const text = `{"version":1,"partitions":[{"topic":"orders","partition":1,"replicas":[2],"log_dirs":["any"]}]}`
    expect(parsePlan(text)).toEqual([plan[1]])
  })

  it('keeps the log dirs that it names', () => {
    const text = one('"topic":"t","partition":0,"replicas":[1,2],"log_dirs":["any","/b"]')
    expect(parsePlan(text)[0]?.logDirs).toEqual([null, '/b'])
    expect(JSON.stringify(planAsJson(parsePlan(text)))).toBe(text)
  })

  it('needs no version', () => {
    expect(parsePlan(JSON.stringify({ partitions: plan }))).toEqual(plan)
  })

  it.each([
    ['{"version":1', 'JSON'],
    [' \r\n', 'it is empty'],
    ['```json\n{\n  "version": 1\n}\n```', /^it is not JSON: [^\n]+$/],
    [one('"topic":"t","partition":"0","replicas":[1]'), 'found "0", wanted the number'],
    [one('"topic":"t","partition":0,"replicas":["1"]'), 'found ["1"], wanted replicas'],
    [one('"Topic":"t","partition":0,"replicas":[1]'), "found no 'topic'"],
    ['[]', 'wanted an object'],
    ['{"version":2,"partitions":[]}', 'wanted 1'],
    ['{"version":1}', "wanted a list 'partitions'"],
    ['{"version":1,"partitions":[1]}', 'partitions[0]: wanted an object'],
    [one('"topic":"","partition":0,"replicas":[1]'), 'wanted a topic'],
    [one('"topic":"t","partition":-1,"replicas":[1]'), 'wanted the number'],
    [one('"topic":"t","partition":0,"replicas":[]'), 'wanted replicas'],
    [one('"topic":"t","partition":0,"replicas":[1,1]'), 'different'],
    [one('"topic":"t","partition":0,"replicas":[1,2],"log_dirs":["/data"]'), 'for each replica'],
    [one('"topic":"t","partition":0,"replicas":[1],"log_dirs":"/data"'), 'wanted log_dirs'],
    [one('"topic":"t","partition":0,"replicas":[1],"log_dirs":[1]'), 'found [1]'],
    [
      `{"version":1,"partitions":[${'{"topic":"t","partition":0,"replicas":[1]},'.repeat(2).slice(0, -1)}]}`,
      't-0 stands in it twice',
    ],
  ])('is refused: %s', (text, message) => {
    expect(() => parsePlan(text)).toThrow(message)
  })
})

function one(partition: string): string {
  return `{"version":1,"partitions":[{${partition}}]}`
}
