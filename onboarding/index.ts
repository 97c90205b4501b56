// From bare hosts to a cluster, over SSH:
//
//   const host = await connect({ target: 'lab@10.0.0.5', password }, knownHostsFile)
//   await preflight(host, {}, (check) => show(check))        // live; then repair(host, check.id) and look again
//   await install(host, { bundle, role }, (event) => show(event))
//   host.close()
//
// A call that lacks something throws HostError with a code: ask, and call again. All events are plain data.
export { type Check, type CheckId, type CheckState, checkTitles, type Wanted } from './checks/check.ts'
export { check, platformOn, preflight, repair } from './checks/preflight.ts'
export { HostError, type HostErrorCode, type HostKey } from './host-error.ts'
export { type Bundle, findBundles, openBundle } from './install/bundle.ts'
export { install } from './install/install.ts'
export type { Installation } from './install/installation.ts'
export { nodeOn, type NodeOnHost } from './install/member.ts'
export { uninstall } from './install/remove.ts'
export * from './install/step.ts'
export { connect } from './ssh/connect.ts'
export type { Host } from './ssh/host.ts'
export type { Login } from './ssh/login.ts'
