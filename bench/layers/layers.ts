/** The layers that a Produce request passes, and which code and which system calls belong to each. */

export const LAYERS = [
  'sockets',
  'admission',
  'decoding',
  'gateway',
  'append',
  'wait for the ack',
  'response',
  'garbage collection',
  'the rest',
  'other threads',
] as const

export type Layer = (typeof LAYERS)[number]

/** A function of a profile, with those that it has called. */
export interface Call {
  readonly file: string
  readonly name: string
  /** Samples or bytes, without those of the callees. */
  readonly amount: number
  readonly callees: readonly Call[]
}

/** The first match of `file name` decides. Code without a match belongs to the layer of its caller. */
const RULES: ReadonlyArray<readonly [RegExp, Layer]> = [
  [/ \(garbage collector\)$/, 'garbage collection'],
  // Outside JavaScript, the loop polls and reads the sockets.
  [/ \(program\)$| onStreamRead$|rpc\/frame-reader|network\/receive/, 'sockets'],
  [/dispatch\.ts #(complete|recordCompletion|encode)$|produce\.ts #buildResponse/, 'response'],
  [
    /client-connection\.ts #(sendResponse|write)$|network\/connection\.ts (write|#send)$/,
    'response',
  ],
  [/protocol\/frame\.ts decodeRequest|dispatch\.ts decodeBody/, 'decoding'],
  [/records\/gateway/, 'gateway'],
  [/requests\/acks|log\/(flush|journal)\/|produce\.ts #respond/, 'wait for the ack'],
  [/leader\.ts (advanceHighWatermark|#advanceAfterWrite)/, 'wait for the ack'],
  [/handlers\/produce\.ts #append|log\/disk\/write-queue/, 'append'],
  [/client-connection\.ts #(processRequests|start)$/, 'admission'],
]

export function sumByLayer(root: Call): Map<Layer, number> {
  const sums = new Map<Layer, number>()
  const visit = ({ file, name, amount, callees }: Call, outer: Layer): void => {
    if (name === '(idle)') return
    const layer = RULES.find(([pattern]) => pattern.test(`${file} ${name}`))?.[1] ?? outer
    sums.set(layer, (sums.get(layer) ?? 0) + amount)
    for (const callee of callees) visit(callee, layer)
  }
  visit(root, 'the rest')
  return sums
}

/** The system calls of the event loop's thread. All others count as `the rest`. */
export const SYSTEM_CALLS: Readonly<Record<string, Layer>> = {
  read: 'sockets',
  epoll_pwait: 'sockets',
  epoll_ctl: 'sockets',
  pwrite64: 'append',
  pwritev: 'append',
  pread64: 'wait for the ack',
  futex: 'wait for the ack',
  write: 'response',
  writev: 'response',
}
