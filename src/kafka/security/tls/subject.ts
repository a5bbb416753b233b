/**
 * A certificate's subject as Java prints it (`X500Principal.getName`, RFC 2253). ACLs and
 * `super.users` contain this text. Node and OpenSSL each print it differently.
 */
import { isUtf8 } from 'node:buffer'
import { Asn1 } from './asn1.ts'

const NAMES: Readonly<Record<string, string>> = {
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.9': 'STREET',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
  '0.9.2342.19200300.100.1.25': 'DC',
  '0.9.2342.19200300.100.1.1': 'UID',
}

/** UTF8String, PrintableString, T61String, IA5String, GeneralString, BMPString. */
const STRING_TAGS = [0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1e]
/** The optional first field of a certificate (RFC 5280, 4.1). */
const VERSION_TAG = 0xa0

/** @param certificate in DER */
export function subjectOf(certificate: Buffer): string {
  const fields = new Asn1(certificate).child(0)
  return formatName(fields.child(fields.child(0).tag === VERSION_TAG ? 5 : 4))
}

export function formatName(name: Asn1): string {
  const parts = name.children.map(({ children }) => children.map(formatAttribute).join('+'))
  return parts.toReversed().join(',')
}

function formatAttribute(attribute: Asn1): string {
  const { oid } = attribute.child(0)
  const { tag, content, encoded } = attribute.child(1)
  const name = NAMES[oid]
  // Java replaces bytes that are not UTF-8, so two subjects can get the same name. Hex avoids that.
  if (name === undefined || !STRING_TAGS.includes(tag) || !isUtf8(content)) {
    return `${name ?? oid}=#${encoded.toString('hex')}`
  }
  const escaped = content
    .toString()
    .replaceAll(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replaceAll(/^[ \r]+|[ \r]+$/g, (blanks) => blanks.replaceAll(/[ \r]/g, '\\$&'))
  return `${name}=${escaped}`
}
