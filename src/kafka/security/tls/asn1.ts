/**
 * Splits ASN.1 (X.690) into its elements. It reads DER, and the two forms of BER that Bouncy Castle
 * writes into PKCS12 files: indefinite lengths, and strings in several parts. Malformed input throws
 * a RangeError.
 */
const CONSTRUCTED = 0x20
const INDEFINITE = 0x80

export class Asn1 {
  readonly tag: number
  /** The whole element, with its tag and length. */
  readonly encoded: Buffer
  readonly content: Buffer

  /** Reads the element at the start of `bytes`. */
  constructor(bytes: Buffer) {
    this.tag = bytes.readUInt8(0)
    const first = bytes.readUInt8(1)
    const start = first > INDEFINITE ? 2 + first - INDEFINITE : 2
    let end = start
    if (first === INDEFINITE) {
      while (bytes.readUInt16BE(end) !== 0) end += new Asn1(bytes.subarray(end)).encoded.length
    } else end += first < INDEFINITE ? first : bytes.readUIntBE(2, start - 2)
    if (end > bytes.length) throw new RangeError('An ASN.1 element is cut off')
    this.content = bytes.subarray(start, end)
    this.encoded = bytes.subarray(0, first === INDEFINITE ? end + 2 : end)
  }

  get children(): Asn1[] {
    const children: Asn1[] = []
    for (let rest = this.content; rest.length > 0;) {
      const child = new Asn1(rest)
      children.push(child)
      rest = rest.subarray(child.encoded.length)
    }
    return children
  }

  child(index: number): Asn1 {
    const child = this.children[index]
    if (child === undefined) throw new RangeError('An ASN.1 element is missing')
    return child
  }

  /** The value of an OCTET STRING. */
  get octets(): Buffer {
    if ((this.tag & CONSTRUCTED) === 0) return this.content
    return Buffer.concat(this.children.map(({ octets }) => octets))
  }

  /** The value of a small INTEGER that is not negative. */
  get integer(): number {
    return this.content.readUIntBE(0, this.content.length)
  }

  /** The value of an OBJECT IDENTIFIER, with dots. */
  get oid(): string {
    const numbers: bigint[] = []
    let number = 0n
    for (const byte of this.content) {
      number = (number << 7n) | BigInt(byte & 0x7f)
      if (byte >= 0x80) continue
      numbers.push(number)
      number = 0n
    }
    // The first number holds two: 40 * x + y.
    const [both = 0n, ...rest] = numbers
    const top = both < 80n ? both / 40n : 2n
    return [top, both - 40n * top, ...rest].join('.')
  }
}
