import zlib from 'node:zlib'

/** Node's own CRC-32C, which the package `@types/node` does not declare yet. */
export const { crc32c } = zlib as unknown as {
  crc32c: (data: Uint8Array, previous?: number) => number
}
