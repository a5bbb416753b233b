/** Each load as a command of ours, and as the peer's. They run in bash, in the folder of the input files. */
import { RARE_WORD } from './orders.ts'

export interface Load {
  readonly name: string
  /** `$TOPIC` is a new name in each run. */
  readonly ours: string
  readonly peerName: string
  readonly peer: string
  /** The arguments of `produce` that fill the topic `$FILLED` before the first run. */
  readonly filledBy?: string
  /** The file that the output must equal. Without one, `$TOPIC` must then hold all records. */
  readonly prints?: string
  /** Our command needs the records as an embedded log in the folder `$TOPIC`. */
  readonly movesLog?: true
}

const WRITE = 'kcat -q -b $BROKER -P -t $TOPIC -X enable.idempotence=true'
/** By default, kcat waits a second whenever it has fetched 100,000 records ahead. */
const READ = 'kcat -q -b $BROKER -C -e -X fetch.wait.max.ms=10 -X queued.min.messages=10000000'

function withSchema(format: string, file: string, peerName: string): Load[] {
  const input = `--value-schema ${file} --value-schema-id 1 orders.jsonl`
  return [
    {
      name: `produce-${format}`,
      ours: `highwater produce $TOPIC ${input}`,
      peerName,
      peer: `codec encode ${file} < orders.jsonl | ${WRITE} -D '<end>'`,
    },
    {
      name: `consume-${format}`,
      ours: `highwater consume $FILLED -e --value-schema ${file}`,
      peerName,
      peer: `${READ} -t $FILLED -f '%R%s' | codec decode ${file}`,
      filledBy: input,
      prints: 'orders.jsonl',
    },
  ]
}

export const LOADS: readonly Load[] = [
  {
    name: 'produce',
    ours: 'highwater produce $TOPIC orders.jsonl',
    peerName: 'kcat',
    peer: `${WRITE} -l orders.jsonl`,
  },
  {
    name: 'produce-key-field',
    ours: 'highwater produce $TOPIC --key-field id orders.jsonl',
    peerName: 'kcat, with the keys cut out beforehand',
    peer: `${WRITE} -K '|' -l keyed.txt`,
  },
  {
    name: 'consume-grep',
    ours: `highwater consume $FILLED --grep ${RARE_WORD}`,
    peerName: 'kcat and grep',
    peer: `${READ} -t $FILLED | grep -F ${RARE_WORD}`,
    filledBy: 'orders.jsonl',
    prints: 'rare.jsonl',
  },
  ...withSchema('avro', 'order.avsc', 'kcat and avsc'),
  ...withSchema('protobuf', 'order.proto', 'kcat and protobufjs'),
  ...withSchema('json-schema', 'order.json', 'kcat and JSON.parse'),
  {
    name: 'log-move',
    ours: 'highwater log move $TOPIC --to $TOPIC',
    peerName: 'kcat writes and reads',
    peer: `${WRITE} -l orders.jsonl && ${READ} -t $TOPIC > /dev/null`,
    movesLog: true,
  },
]
