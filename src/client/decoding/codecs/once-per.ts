/** Remembers what follows from a part of a schema, so that no record has to work it out again. */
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
