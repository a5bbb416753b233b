/** The four functions of Node's `util` that avsc calls. The bundler puts this file in its place. */

export function inherits(child: { prototype: object }, parent: { prototype: object }): void {
  Object.setPrototypeOf(child.prototype, parent.prototype)
}

export function format(template: string, ...values: unknown[]): string {
  return template.replaceAll(/%[sdj]/g, (mark) => {
    const value = values.shift()
    return mark === '%j' && typeof value !== 'bigint' ? JSON.stringify(value) : String(value)
  })
}

export function debuglog(): () => void {
  return () => {}
}

export function deprecate<T>(deprecated: T): T {
  return deprecated
}
