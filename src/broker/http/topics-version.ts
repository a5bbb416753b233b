import type { MetadataImage } from '#kafka/metadata'

/**
 * A number that changes when a topic, a partition, a setting or an ACL has changed. The offset of the
 * metadata log cannot serve as that, because an idle controller keeps appending no-op records.
 */
export class TopicsVersion {
  #seen: MetadataImage | null = null
  #version = 0

  of(image: MetadataImage): number {
    // An image shares its unchanged parts with the image before it.
    if (
      image.topics !== this.#seen?.topics ||
      image.configs !== this.#seen.configs ||
      image.acls !== this.#seen.acls
    )
      this.#version += 1
    this.#seen = image
    return this.#version
  }
}
