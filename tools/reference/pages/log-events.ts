/** The page of log events: names, levels and fields from the code, meanings from `log-meanings.ts`. */
import { loggerOf, LOGGERS, ROOT_LOGGER } from '#foundation/io'
import { NOTABLE } from '../../../src/app/node/reports/event-log.ts'
import { logCallsIn } from '../log-calls.ts'
import type { LogCall } from '../log-calls.ts'
import { FAMILIES, MEANINGS } from '../log-meanings.ts'
import type { Meaning } from '../log-meanings.ts'
import { code, table } from '../markdown.ts'
import { checkDescribed, productSources } from '../sources.ts'

interface Event extends LogCall {
  readonly meaning: Meaning
}

const MEANINGS_FILE = 'tools/reference/log-meanings.ts'
const LEVELS = ['error', 'warn', 'info', 'debug']

function eventsOf(event: string, calls: readonly LogCall[]): Event[] {
  const fields = [...new Set(calls.flatMap((call) => call.fields))]
  const meaning = MEANINGS[event]
  if (meaning !== undefined)
    return [{ event, levels: calls.flatMap((call) => call.levels), fields, meaning }]
  return Object.entries(FAMILIES[event] ?? {}).map(([member, [levels, ...meaning]]) => ({
    event: event.replace('*', member),
    levels,
    fields,
    meaning,
  }))
}

function needsAttention({ levels }: Event): boolean {
  return levels.includes('warn') || levels.includes('error')
}

function cellsOf({ event, levels, fields, meaning }: Event): string[] {
  return [
    code(event) + (NOTABLE.test(event) ? ' †' : ''),
    LEVELS.filter((level) => levels.includes(level)).join(', '),
    fields.map(code).join(', '),
    ...meaning.filter((text) => text !== undefined),
  ]
}

export function render(): string {
  const calls = Map.groupBy(logCallsIn(productSources()), ({ event }) => event)
  checkDescribed(calls.keys(), Object.keys({ ...MEANINGS, ...FAMILIES }), MEANINGS_FILE)
  // `feature` has no event any more, but a start with `--log-level feature=…` must not fail.
  const loggers = new Set([ROOT_LOGGER, 'feature', ...[...calls.keys()].map(loggerOf)])
  checkDescribed(loggers, LOGGERS, 'LOGGERS of src/foundation/io/log-levels.ts')
  const events = [...calls]
    .flatMap(([event, itsCalls]) => eventsOf(event, itsCalls))
    .toSorted((a, b) => (a.event < b.event ? -1 : 1))
  const problems = events.filter(needsAttention)
  const others = events.filter((event) => !needsAttention(event))
  checkDescribed(
    problems.map(({ event }) => `the action for ${event}`),
    events.flatMap(({ event, meaning }) => (meaning.length > 1 ? `the action for ${event}` : [])),
    MEANINGS_FILE,
  )
  const head = ['event', 'level', 'fields', 'meaning']
  return `
# Log events

A node writes its log to stderr, one line for each event: as text on a terminal, and otherwise as JSON. \`highwater start --log-format json\` or \`text\` chooses one.

\`\`\`text
{"level":"warn","time":"2026-01-05T14:02:07.123Z","event":"broker.fenced","broker":2,"msg":"Broker 2 is fenced"}
14:02:07.123 WARN  Broker 2 is fenced [broker.fenced] broker=2
\`\`\`

| key | holds |
|---|---|
| \`level\` | \`error\`, \`warn\`, \`info\` or \`debug\`. A node writes \`debug\` only if you [set its log levels](../operations/logs.md) so. |
| \`time\` | UTC in JSON, local time in text |
| \`event\` | a name from the tables below. Match on this, not on the message. Its first part is the event's logger. |
| the event's fields | those of its row. An event with several causes may have only some of them. |
| \`msg\` | a sentence for people. Control characters are escaped, so a client cannot forge a line. |

An event with the field \`suppressed\` is one that a peer can cause at will. The node writes the first, and then at most one line in ten seconds or a minute, often for each address. \`suppressed\` counts the events that such a line stands for. Any other event gets that field when it [has used up its allowance](limits.md#log-lines). While 16 MiB of JSON lines wait for a stalled reader, the node drops further ones.

† A node also keeps its last 1,000 changes and its last 1,000 other events with this mark in memory, for \`highwater cluster events\`, the console and [\`/api/events\`](http.md#get-apievents).

## Errors and warnings

${table([...head, 'what to do'], problems.map(cellsOf))}

## Other events

${table(head, others.map(cellsOf))}
`
}
