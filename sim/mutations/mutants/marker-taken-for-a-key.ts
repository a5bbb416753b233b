import type { Mutant } from '../mutant.ts'

export const markerTakenForAKey: Mutant = {
  name: 'marker-taken-for-a-key',
  title: "A transaction marker is removed because a newer record has the marker's key",
  source: 'KAFKA-14055, Redpanda #16295',
  profile: 'compaction',
  complaint: /^compaction: key/,
  seeds: 100,
  patches: [
    {
      file: 'src/storage/log/compaction/record-filter.ts',
      find: 'if (isControl(header)) return this.#filterMarker(buffer, header, retainEmpty)',
      replace: '',
    },
  ],
}
