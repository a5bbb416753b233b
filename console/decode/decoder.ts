/** The entry of the web worker that runs Avro and Protobuf. Each library loads when it is first needed. */
import type { Schema } from '../state/contract.ts'
import type { Codec, Job, Reply } from './codec.ts'

const codecs = new Map<string, Codec>()

async function compile(schema: Schema): Promise<Codec> {
  if (schema.type === 'AVRO') return (await import('./avro.ts')).avroCodec(schema)
  return (await import('./protobuf.ts')).protobufCodec(schema)
}

async function run(job: Job): Promise<Reply> {
  try {
    const key = JSON.stringify(job.schema)
    const codec = codecs.get(key) ?? (await compile(job.schema))
    codecs.set(key, codec)
    return {
      result: 'json' in job ? codec.encode(job.json) : codec.decode(job.bytes, job.isFramed),
    }
  } catch (error) {
    return { error: (error as Error).message }
  }
}

/** The page matches replies to jobs by their order. */
let queue = Promise.resolve()

addEventListener('message', ({ data }: MessageEvent<Job>) => {
  queue = queue.then(async () => postMessage(await run(data)))
})
