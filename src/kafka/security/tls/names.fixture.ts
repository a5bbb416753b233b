/** Builds X.500 names in DER for tests, including those that certificate libraries refuse to make. */
export const ATTRIBUTES = {
  CN: '550403',
  SERIALNUMBER: '550405',
  C: '550406',
  L: '550407',
  ST: '550408',
  STREET: '550409',
  O: '55040a',
  OU: '55040b',
  DC: '0992268993f22c640119',
  UID: '0992268993f22c640101',
  EMAIL: '2a864886f70d010901',
}

/** The default tag is UTF8String. */
export type Attribute = readonly [
  type: keyof typeof ATTRIBUTES,
  value: string | Buffer,
  tag?: number,
]

/** @param parts in the certificate's order, which is the reverse of the printed one */
export function encodeName(parts: readonly (readonly Attribute[])[]): Buffer {
  const attribute = ([type, value, tag = 0x0c]: Attribute): Buffer =>
    der(0x30, der(0x06, Buffer.from(ATTRIBUTES[type], 'hex')), der(tag, Buffer.from(value)))
  return der(0x30, ...parts.map((part) => der(0x31, ...part.map(attribute))))
}

/** One element, with less than 64 KiB of content. */
export function der(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts)
  const { length } = content
  const longForm = length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.from([tag, ...(length < 0x80 ? [length] : longForm), ...content])
}
