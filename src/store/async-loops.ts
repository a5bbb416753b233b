/**
 * Finds a use of `tx` after an `await` in the source of a transaction's function, as with
 * `forEach(async …)`. That use would come when the other writes are stored, and could not stop those.
 *
 * The promises that a run leaves pending cannot show this, because a logger leaves some too. Where the
 * source leaves a doubt, the function may run.
 */
import { endsValue, isWord, tokensOf } from '../machine/index.ts'
import { invalid } from './errors.ts'

type Node = string | Group

/** What lies between two brackets. */
interface Group {
  readonly bracket: string
  readonly nodes: Node[]
}

/** Throws LogError INVALID. It does not see into the functions that `work` calls. */
export function refuseAsyncLoop(action: string, work: object): void {
  const source = Function.prototype.toString.call(work)
  if (!source.includes('await') || !usesTxLate(source)) return
  throw invalid(
    action,
    'its function uses tx after an await, as with forEach(async ...), so only a part of its writes would be stored. Await what it needs before the transaction, and send what must follow to an outbox',
  )
}

function usesTxLate(source: string): boolean {
  const nodes = nest(tokensOf(source).values())
  const at = nodes[1] === '=>' ? 0 : nodes.findIndex((it) => isGroup(it, '('))
  const parameters = nodes[at]
  const tx = typeof parameters === 'object' ? parameters.nodes[0] : parameters
  if (typeof tx !== 'string' || !isWord(tx)) return false
  const body = { bracket: '{', nodes: nodes.slice(at + 1) }
  return !mayRedeclare(body, tx, false) && walk(body, tx, false) === 'usesTxLate'
}

function nest(tokens: Iterator<string, undefined>): Node[] {
  const nodes: Node[] = []
  for (
    let token = tokens.next().value;
    token && !')]}'.includes(token);
    token = tokens.next().value
  )
    nodes.push('([{'.includes(token) ? { bracket: token, nodes: nest(tokens) } : token)
  return nodes
}

function isGroup(node: Node | undefined, bracket: string): boolean {
  return typeof node === 'object' && node.bracket === bracket
}

/** True if the name stands anywhere but before a dot, or as an argument. A minifier reuses names. */
function mayRedeclare({ nodes }: Group, tx: string, isArguments: boolean): boolean {
  return nodes.some((node, at) => {
    const [last = ',', next = ','] = [nodes[at - 1], nodes[at + 1]]
    if (typeof node === 'object')
      return mayRedeclare(node, tx, node.bracket === '(' && next !== '=>' && !isGroup(next, '{'))
    if (node !== tx || last === '.' || next === '.') return false
    return !isArguments || last !== ',' || next !== ','
  })
}

/**
 * Follows the code in the order in which it runs. Returns whether an `await` has come by its end.
 *
 * @param isLate one has come before it
 */
function walk({ bracket, nodes }: Group, tx: string, isLate: boolean): boolean | 'usesTxLate' {
  /** The operand of an `await` runs before it. */
  let isInOperand = false
  const wasLate = isLate
  /** The value after each condition, with which its second branch begins. */
  const [ifs, choices]: [boolean[], boolean[]] = [[], []]
  /** Set within a `return` or an arrow function, whose `await` does not delay the code below. */
  let exit: { readonly token: string; readonly wasLate: boolean } | null = null
  for (const [at, node] of nodes.entries()) {
    const last = nodes[at - 1]
    if (isInOperand && endsOperand(last, node)) [isLate, isInOperand] = [true, false]
    if (typeof node === 'object') {
      const after = walk(node, tx, isLate)
      const isCallOfTx =
        node.bracket === '(' &&
        nodes[at - 3] === tx &&
        nodes[at - 2] === '.' &&
        nodes[at - 4] !== '.'
      if (after === 'usesTxLate' || (after && isCallOfTx)) return 'usesTxLate'
      const isValue = last === '=' || last === ',' || (at === 0 && bracket !== '{')
      // Other braces may be a function's, or end with a `return`.
      if (node.bracket !== '{' || isValue || last === 'try') isLate = after
    } else if (last === '.') continue
    else if (node === tx && isLate && nodes[at + 1] !== '.') return 'usesTxLate'
    else if (node === 'await' && nodes[at + 1] !== ':') isInOperand = true
    else if (node === 'if') ifs.push(isLate)
    else if (node === '?') choices.push(isLate)
    else if (node === 'else') isLate = ifs.pop() ?? wasLate
    else if (node === ':') isLate = choices.pop() ?? isLate
    else if (node === 'case' || node === 'default') isLate = wasLate
    else if (['return', 'throw', '=>'].includes(node)) exit ??= { token: node, wasLate: isLate }
    else if (exit !== null && (node === ';' || (node === ',' && exit.token === '=>'))) {
      isLate = exit.wasLate
      exit = null
    }
  }
  return exit?.wasLate ?? (isLate || isInOperand)
}

/** An operand consists of names, dots, calls and indexes. */
function endsOperand(last: Node | undefined, node: Node): boolean {
  if (typeof last === 'string' && !endsValue(last)) return false
  return typeof node === 'object' ? node.bracket === '{' : node !== '.'
}
