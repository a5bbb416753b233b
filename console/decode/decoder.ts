/** The entry of the web worker that runs Avro and Protobuf. Each library loads when it is first needed. */
import { compile } from '../../src/client/decoding/codecs/index.ts'
import type { Codec } from '../../src/client/decoding/index.ts'
import type { Job, Reply } from './job.ts'

const codecs = new Map<string, Codec>()

async function run(job: Job): Promise<Reply> {
  try {
    const key = JSON.stringify(job.schema)
    const codec = codecs.get(key) ?? (await compile(job.schema))
    codecs.set(key, codec)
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
