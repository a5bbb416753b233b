/** Reads what the commands of a restore print, for the compose files and the chart. */
import assert from 'node:assert/strict'

/** @param status the output of `backup status --json` */
export function isAllArchived(status: string): boolean {
  return (JSON.parse(status) as { unarchivedRecords: number | null }).unarchivedRecords === 0
}

/** @param output that of `backup restore --prepare` */
export function readPrepared(output: string): {
  clusterId: string
  command: string
  point: string
} {
  const [, clusterId = '', command = '', point = ''] =
    /CLUSTER_ID=(\S+)\n.*\n +(highwater .*--point (\S+).*)/.exec(output) ?? assert.fail(output)
  return { clusterId, command, point }
}
