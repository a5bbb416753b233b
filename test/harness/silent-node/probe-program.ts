/**
 * The probe as a program, so that it can run in the clients' network namespace. Its argument is the
 * JSON of its options. Each line of its input is a call, `[number, method, ...arguments]`, and it prints
 * the number and the result. A call that throws ends it.
 */
import { createInterface } from 'node:readline'
import { nodeIo } from '#foundation/io'
import { Probe } from './probe.ts'
import type { ProbeOptions } from './probe.ts'

const options = JSON.parse(process.argv[2] ?? '') as ProbeOptions
const probe = new Probe(nodeIo({ telemetry: { level: 'error' } }), options)
for await (const line of createInterface({ input: process.stdin })) {
  const [number, method, replicas] = JSON.parse(line) as [number, keyof Probe, number[]]
  console.log(`${number}`, JSON.stringify((await probe[method](replicas)) ?? null))
}
