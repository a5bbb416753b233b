/** A machine of `grow.ts` whose node is embedded. Its argument is the options of `startNode`, as JSON. */
import { startNode } from '#app/node/embedded'
import type { NodeOptions } from '#app/node/embedded'

const node = await startNode({
  ...(JSON.parse(process.argv[2] ?? '') as NodeOptions),
  onLog: ({ level, event, message }) => console.error(level, event, message),
})
process.once('SIGTERM', () => void node.close())
console.log(`Kafka on ${node.addresses.join()}\nSchema registry: ${node.schemaRegistryUrl}`)
