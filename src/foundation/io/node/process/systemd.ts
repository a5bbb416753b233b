/**
 * Tells systemd that a service of `Type=notify` has started (sd_notify(3)). Node has no Unix datagram
 * sockets, so `systemd-notify` sends the message, and the unit needs `NotifyAccess=all`.
 */
import type { Telemetry } from '../../telemetry.ts'

/** Only the first call of the returned function counts. Outside such a service it does nothing. */
export function systemdNotifier(telemetry: Telemetry): () => void {
  let isDue = Boolean(process.env['NOTIFY_SOCKET'])
  return () => {
    if (!isDue) return
    isDue = false
    const { execFile } = process.getBuiltinModule('node:child_process')
    execFile('systemd-notify', ['--ready'], (error) => {
      if (error === null) return
      const message = `Cannot tell systemd that the node has started: ${error.message.trim()}`
      telemetry.log('warn', 'node.notify.failed', message)
    })
  }
}

/**
 * Leaves the file at which `deploy/systemd/highwater.service` stops restarting the node. The exit code
 * cannot say that: it is the same for a file that is only late. Under another unit it does nothing.
 */
export function preventSystemdRestart(telemetry: Telemetry): void {
  const path = process.env['HIGHWATER_REFUSED_FILE']
  try {
    if (path) process.getBuiltinModule('node:fs').writeFileSync(path, '')
  } catch (error) {
    const message = `Cannot keep systemd from restarting the node, so stop the service: ${(error as Error).message}`
    telemetry.log('warn', 'node.notify.failed', message)
  }
}
