/** Finds the calls that write a log line: `log(level, event, message, fields)`, and a coordinator's `step.note`. */
import type { ESTree } from 'rolldown/utils'
import { callsIn, placeOf, propertiesOf, stringOf, visit } from './sources.ts'
import type { Call, Source } from './sources.ts'

export interface LogCall {
  /** The name, or `isr.*` if its last part is computed. */
  readonly event: string
  readonly levels: readonly string[]
  readonly fields: readonly string[]
}

/** These files pass on the lines of others, so their calls name no event. */
const FORWARDERS = new Set([
  'src/broker/coordinators/runtime/shard-driver.ts',
  'src/foundation/io/log-limiter.ts',
  'src/foundation/io/node/telemetry.ts',
  'src/app/node/reports/event-log.ts',
  'src/app/node/reports/log-allowances.ts',
  'src/app/node/config/log-levels.ts',
])

/** Throws for a call whose event, level or fields it cannot read, because the page would miss them. */
export function logCallsIn(sources: readonly Source[]): LogCall[] {
  return sources
    .filter(({ text }) => /\b(log|(step|next)\.note)\(/.test(text))
    .flatMap(callsIn)
    .filter(writesLine)
    .map(logCallOf)
}

function writesLine({ callee, node, source }: Call): boolean {
  if (!/\b(log|(step|next)\.note)$/.test(callee) || node.arguments.length < 3) return false
  return !(FORWARDERS.has(source.path) && node.arguments[1]?.type === 'Identifier')
}

function logCallOf(call: Call): LogCall {
  const { source, callee, node } = call
  const [level, event, , fields] = node.arguments.map((argument) => valueOf(source, argument))
  const levelText = source.text.slice(level?.start, level?.end)
  const levels = levelText.match(/(?<=')(debug|info|warn|error)(?=')/g) ?? refuse(call, 'level')
  const isLimited = source.text.includes('new LogLimiter(') && !/telemetry/i.test(callee)
  return {
    event: eventOf(event) ?? refuse(call, 'event'),
    levels,
    fields: [...keysOf(call, fields), ...(isLimited ? ['suppressed'] : [])],
  }
}

/** For a variable, the value of its nearest declaration above. Any other expression is its own value. */
function valueOf(source: Source, node: ESTree.Node): ESTree.Node {
  if (node.type !== 'Identifier') return node
  let value: ESTree.Node = node
  visit(source, {
    VariableDeclarator({ id, init, end }) {
      const names = source.text.slice(id.start, id.end).split(/\W+/)
      if (init !== null && end < node.start && names.includes(node.name)) value = init
    },
  })
  return value
}

function eventOf(node: ESTree.Node | undefined): string | null {
  if (node?.type !== 'TemplateLiteral') return stringOf(node)
  const pattern = node.quasis.map(({ value }) => value.raw).join('*')
  return /^[\w.]+\.\*$/.test(pattern) ? pattern : null
}

function keysOf(call: Call, node: ESTree.Node | undefined): string[] {
  if (node === undefined) return []
  if (node.type === 'ConditionalExpression')
    return [...keysOf(call, node.consequent), ...keysOf(call, node.alternate)]
  const keys = [...propertiesOf(node).keys()]
  const isPlain = node.type === 'ObjectExpression' && keys.length === node.properties.length
  return isPlain ? keys : refuse(call, 'fields')
}

function refuse(call: Call, part: string): never {
  throw new Error(
    `Cannot read the ${part} of the log line at ${placeOf(call)}: write a literal, in the call or in a constant above it`,
  )
}
