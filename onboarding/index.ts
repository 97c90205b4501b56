// Turns hosts into cluster nodes over SSH, or this machine into one (`connectLocally`):
//
//   const host = await connect({ target: 'lab@10.0.0.5', password }, knownHostsFile)
//   await preflight(host, {}, (check) => show(check))        // then repair(host, check.id) where needed
//   await install(host, { bundles, mode }, (event) => show(event))
//   host.close()
//
// A call that lacks input throws a HostError with a code: ask the user, then call again. All events are plain data.
export {
  blocksInstall,
  type Check,
  type CheckId,
  type CheckState,
  checkTitles,
  type CheckOptions,
  storeDirOf,
} from './checks/check.ts'
export { check, platformOn, preflight } from './checks/preflight.ts'
export { repair } from './checks/repair.ts'
export { HostError, type HostErrorCode, type HostKey, messageOf } from '../client/host-error.ts'
export { type Bundle, type Bundles, findBundles, openBundles } from './install/bundle.ts'
export { downloadBundle, saveBundle } from './install/download.ts'
export { install } from './install/install.ts'
export type { Installation } from './install/installation.ts'
export { advertisedAddress, joinMode, nodeAddresses, nodeOn, type NodeOnHost } from './install/member.ts'
export { type AskCluster, uninstall } from './install/remove.ts'
export * from './install/step.ts'
export { connectLocally } from './local-host.ts'
export { connect } from './ssh/connect.ts'
export type { Host } from './ssh/host.ts'
export type { Login } from './ssh/login.ts'
