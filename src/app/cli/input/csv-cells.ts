/** Turns a CSV cell into JSON of the type that a schema gives its column. Pure. */
import { InputError } from '#foundation/base/text-files'
import { isJson } from '#client/decoding'
import type { FieldType } from '#client/decoding'

const BOOLEANS = new Map([
  ['true', 'true'],
  ['false', 'false'],
  ['1', 'true'],
  ['0', 'false'],
])

/**
 * Returns null to leave the field out. Throws InputError.
 *
 * @param mayHaveDecimalComma where commas separate cells, they are no decimal marks
 */
export function jsonOfCell(
  cell: string,
  column: string,
  { kind, isNullable }: FieldType,
  mayHaveDecimalComma: boolean,
): string | null {
  if (kind === 'text') return cell === '' && isNullable ? 'null' : JSON.stringify(cell)
  const text = cell.trim()
  if (text === '') return isNullable ? 'null' : null
  const refuse = (why: string): never => {
    throw new InputError(`found ${JSON.stringify(text.slice(0, 40))} in column '${column}', ${why}`)
  }
  if (kind === 'formatted') return JSON.stringify(text)
  if (kind === 'json') return /^[{[]/.test(text) && isJson(text) ? text : JSON.stringify(text)
  if (kind === 'boolean') return BOOLEANS.get(text.toLowerCase()) ?? refuse('wanted true or false')
  const number = mayHaveDecimalComma ? text.replace(',', '.') : text
  // Exponents are not for integers, because a spreadsheet rounds long ones to that form.
  const form =
    kind === 'integer'
      ? /^([-+]?)0*(0|[1-9]\d*)(?:\.00?)?$/
      : /^([-+]?)0*((?:0|[1-9]\d*)(?:\.\d+)?(?:e[-+]?\d+)?)$/i
  const [, sign, digits] = form.exec(number) ?? []
  if (digits === undefined)
    return refuse(`wanted a ${kind === 'integer' ? 'whole ' : ''}number in plain digits`)
  if (mayHaveDecimalComma && /^[1-9]\d{0,2}\.\d{3}$/.test(digits))
    refuse('which may have decimals or thousands: give it another number of decimals')
  return sign === '-' ? `-${digits}` : digits
}
