/**
 * Caches a value that is derived from a part of a schema, so that it is not computed for each
 * record.
 */
export function oncePer<Part extends object, Result extends object | string>(
  derive: (part: Part) => Result,
): (part: Part) => Result {
  const known = new WeakMap<Part, Result>()
  return (part) => {
    let result = known.get(part)
    if (result === undefined) known.set(part, (result = derive(part)))
    return result
  }
}
