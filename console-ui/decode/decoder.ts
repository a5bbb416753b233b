/** The entry of the web worker that runs Avro and Protobuf. Each format loads when it is first needed. */
import type { Codec, Schema } from '#client/decoding'
import { compile } from '#client/decoding/codecs'
import type { Job, Reply } from './job.ts'
import { search } from './search.ts'

const codecs = new Map<string, Codec>()

async function codecOf(schema: Schema): Promise<Codec> {
  const key = JSON.stringify(schema)
  const codec = codecs.get(key) ?? (await compile(schema))
  codecs.set(key, codec)
  return codec
}

async function run(job: Job): Promise<Reply> {
  try {
    if ('candidates' in job) return { result: await search(job, codecOf) }
    const codec = await codecOf(job.schema)
    return {
      result: 'json' in job ? codec.encode(job.json, true) : codec.decode(job.bytes, job.isFramed),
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
