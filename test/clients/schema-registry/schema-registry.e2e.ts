/** Four clients of the schema registry each read what all of them have written, through a real node. */
import { beforeAll, describe, expect, test } from 'vitest'

import { foreignBootstrap, testsApache } from '../../harness/broker.ts'
import { TestClient } from '../../harness/client.ts'
import { isLong } from '../../harness/depth.ts'
import { required } from '../../harness/install.ts'
import type { Installed } from '../../harness/install.ts'
import { once } from '../../harness/once.ts'
import { freePorts, runOk } from '../../harness/processes.ts'
import { buildWithBuf } from '../../registry/buf.fixture.ts'
import { useBroker } from '../broker.ts'
import { installFranzGoSerializers, installPythonSerializers } from '../install.ts'
import type { Job, Outcomes, Step } from './job.ts'
import { linksOf, runConfluentRegistry, runKafkajsRegistry } from './node-clients.ts'
import { samplesIn } from './samples.ts'

interface Client {
  readonly run: (job: Job) => Promise<Outcomes>
  /** It takes too long to install for CI. */
  readonly isHeavy?: boolean
}

const CLIENTS: Readonly<Record<string, Client>> = {
  kafkajs: { run: runKafkajsRegistry },
  confluent_node: { run: runConfluentRegistry, isHeavy: true },
  confluent_python: {
    run: program(installPythonSerializers, 'test/clients/schema-registry/serializers.py'),
    isHeavy: true,
  },
  franz_go: { run: program(installFranzGoSerializers), isHeavy: true },
}
const NAMES = Object.keys(CLIENTS).filter((name) => isLong || !CLIENTS[name]?.isHeavy)

function knows(client: string, { name, hasGuid }: Step): boolean {
  // Unlike the others, it gives the entry of a map no position among the nested messages.
  if (client === 'confluent_node') return name !== 'proto-after-map'
  // It has no GUIDs. Of Protobuf it knows only a file's first message, and no well-known import.
  if (client === 'kafkajs') return !hasGuid && !/second|nested|after-map|well-known/.test(name)
  return true
}

/** A look-up by the client for kafkajs leaves out the references. */
function canWrite(writer: string, step: Step): boolean {
  const lacksReferences = writer === 'kafkajs' && isKnown(step) && step.references.length > 0
  return knows(writer, step) && !lacksReferences
}

/** It also omits the position of a Protobuf message from the record, which all others need. */
function canRead(reader: string, writer: string, step: Step): boolean {
  const lacksIndex = writer === 'kafkajs' && step.schemaType === 'PROTOBUF'
  return knows(reader, step) && (reader === writer || !lacksIndex)
}

function isKnown({ topic }: Step): boolean {
  return topic.includes('_known')
}

function stepsOf(writer: string): Step[] {
  return [`${writer}_new`, `${writer}_known`]
    .flatMap((space) => samplesIn(space).map((it) => ({ ...it, topic: `${space}.${it.name}` })))
    .filter((step) => canWrite(writer, step))
}

function program(install: () => Promise<Installed>, ...args: string[]): Client['run'] {
  return async (job) => {
    const [file = ''] = await required(install())
    return JSON.parse((await runOk(file, args, { stdin: JSON.stringify(job) })).stdout) as Outcomes
  }
}

async function compile(steps: readonly Step[]): Promise<string[]> {
  const files = new Map<string, string>()
  for (const { file, schema, references } of steps) {
    if (file === undefined) continue
    for (const it of [...references, { name: file, schema }]) files.set(it.name, it.schema)
  }
  const texts = Array.from(files, ([name, text]) => ({ name, text }))
  const built = await buildWithBuf(texts, ['--exclude-source-info'])
  const wellKnown = ['google/protobuf/duration.proto', 'google/protobuf/timestamp.proto']
  return [...wellKnown, ...files.keys()].map((name) => built.descriptor(name))
}

async function registerAsText(registry: string, step: Step): Promise<Step> {
  const post = async (subject: string, content: object): Promise<number> => {
    const response = await fetch(`${registry}/subjects/${encodeURIComponent(subject)}/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schemaType: step.schemaType, ...content }),
    })
    const answer = (await response.json()) as { id: number }
    expect(answer).toHaveProperty('id')
    return answer.id
  }
  for (const { name, schema } of step.references) await post(name, { schema })
  const knownId = await post(`${step.topic}-value`, {
    schema: step.schema,
    references: linksOf(step),
  })
  return { ...step, knownId }
}

// Apache Kafka has no registry.
if (!testsApache && foreignBootstrap === undefined) {
  const [port] = await freePorts(1)
  const registry = `http://127.0.0.1:${port}`
  const bootstrap = await useBroker({ 'schema.registry.listener': `127.0.0.1:${port}` })

  describe('clients of the schema registry', { tags: 'ci' }, () => {
    let descriptors: string[] = []
    beforeAll(async () => {
      const steps = NAMES.flatMap(stepsOf)
      descriptors = await compile(Object.keys(CLIENTS).flatMap(stepsOf))
      const client = new TestClient(bootstrap)
      try {
        for (const { topic } of steps) await client.createTopic(topic)
      } finally {
        await client.close()
      }
    })
    const run = async (name: string, action: Job['action'], steps: readonly Step[]) =>
      CLIENTS[name]?.run({ action, bootstrap, registry, descriptors, steps })
    const byTopic = (steps: readonly Step[], outcome: (step: Step) => unknown): Outcomes =>
      Object.fromEntries(steps.map((step) => [step.topic, outcome(step)]))

    for (const writer of NAMES) {
      const written = once(async () => {
        const steps: Step[] = []
        for (const step of stepsOf(writer))
          steps.push(isKnown(step) ? await registerAsText(registry, step) : step)
        expect(await run(writer, 'write', steps)).toEqual(byTopic(steps, () => 'written'))
        return steps
      })
      for (const reader of NAMES) {
        test(`${reader} reads what ${writer} has written`, async ({ annotate }) => {
          const steps = (await written()).filter((step) => canRead(reader, writer, step))
          expect(await run(reader, 'read', steps)).toEqual(byTopic(steps, ({ value }) => value))
          await annotate(`${steps.length} records`)
        })
      }
    }
  })
}
