/** buf, a Protobuf compiler, as the judge of our descriptors. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { create, createFileRegistry, fromBinary, toBinary, toJson } from '@bufbuild/protobuf'
import {
  FileDescriptorProtoSchema,
  FileDescriptorSetSchema,
  MethodOptionsSchema,
} from '@bufbuild/protobuf/wkt'
import type { Dependency } from '#kafka/schemas'
import { installFromNpm } from '../harness/install.ts'
import { runOk, temporaryFolder } from '../harness/processes.ts'

/** `@bufbuild/buf` has an install script, which only picks this package. */
const PACKAGE = '@bufbuild/buf-linux-x64'

export interface Built {
  /** In base64, as a serializer sends it. */
  descriptor(name: string): string
  /** A descriptor as JSON, with its custom options decoded and without the name of its file. */
  content(descriptor: string): unknown
  /** Lets buf read a message in one format, and write it in the other. */
  convert(type: string, input: Uint8Array | string): Promise<Buffer>
}

export async function buildWithBuf(
  files: readonly Dependency[],
  flags: readonly string[] = [],
): Promise<Built> {
  const buf = join(await installFromNpm([`${PACKAGE}@1.76.0`]), '..', PACKAGE, 'bin', 'buf')
  const folder = temporaryFolder('buf')
  for (const { name, text } of files) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  const output = join(folder, 'set.binpb')
  const env = { BUF_CACHE_DIR: join(folder, 'cache') }
  await runOk(buf, ['build', folder, '--as-file-descriptor-set', '-o', output, ...flags], { env })
  const set = fromBinary(FileDescriptorSetSchema, readFileSync(output))
  const registry = createFileRegistry(set)
  return {
    async convert(type, input) {
      const [binary, json] = [join(folder, 'message.binpb'), join(folder, 'message.json')]
      const [from, to] = typeof input === 'string' ? [json, binary] : [binary, json]
      writeFileSync(from, input)
      await runOk(buf, ['convert', output, '--type', type, '--from', from, '--to', to], { env })
      return readFileSync(to)
    },
    descriptor(name) {
      const file = registry.getFile(name)
      if (file === undefined) throw new Error(`buf has not built ${name}`)
      return Buffer.from(toBinary(FileDescriptorProtoSchema, file.proto)).toString('base64')
    },
    content(descriptor) {
      const proto = fromBinary(FileDescriptorProtoSchema, Buffer.from(descriptor, 'base64'))
      // `rpc … {}` gets empty options and `rpc …;` gets none, which means the same.
      for (const method of proto.service.flatMap((it) => it.method)) {
        method.options ??= create(MethodOptionsSchema)
      }
      Object.assign(proto, { name: '', sourceCodeInfo: undefined })
      return toJson(FileDescriptorProtoSchema, proto, { registry })
    },
  }
}
