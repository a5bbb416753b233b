/** Looks into a cluster's archive in a folder, and damages it. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { present } from '#foundation/base'
import { folderStore, nodeIo } from '#foundation/io'
import { ArchiveReader } from '#storage/archive'
import type { ArchivedLog } from '#storage/archive'
import { eventually } from './eventually.ts'

export class FolderArchive {
  readonly #folder: string
  readonly #id: string | undefined

  /** @param id needed if the folder has several archives */
  constructor(folder: string, id?: string) {
    this.#folder = folder
    this.#id = id
  }

  /** Waits for a point in which the topic's only partition ends at `end`. */
  async awaitEnd(topic: string, end: number): Promise<void> {
    await eventually(`a point with ${end} offsets of ${topic}`, async () => {
      const newest = await this.#newest(topic).catch(() => null)
      return newest?.log.end === end ? true : undefined
    })
  }

  /** Flips a bit in the extent that holds this offset in the newest point. */
  async damage(topic: string, offset: number): Promise<void> {
    const { id, log } = await this.#newest(topic)
    const extent = log.extents.find(({ offsetEnd }) => offsetEnd > offset)
    const { pack, position } = present(extent, 'The offset is archived')
    const path = join(this.#folder, id, 'packs', pack)
    const bytes = readFileSync(path)
    bytes.writeUInt8(bytes.readUInt8(position) ^ 1, position)
    writeFileSync(path, bytes)
  }

  async #newest(topic: string): Promise<{ id: string; log: ArchivedLog }> {
    const io = nodeIo()
    const store = folderStore(io.disk, io.entropy, this.#folder)
    const reader = await ArchiveReader.open(io, store, { id: this.#id })
    const { logs } = await reader.load((await reader.choose({})).point.id)
    const [, log] = [...logs].find(([name]) => name.startsWith(`${topic}/`)) ?? []
    return { id: reader.identity.id, log: present(log, 'The point has the topic') }
  }
}
