// An emulated Debian 13 server (see disks.sh). It is 10 to 20 times slower than this machine, so use one at a time.
import { type ChildProcess, execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { eventually } from '../../cluster/lab.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { macAddress, type Network, spawnOn, startNetwork } from './network.ts'

const exec = promisify(execFile)
const diskScript = path.join(import.meta.dirname, 'disks.sh')
const cache = path.join(import.meta.dirname, '../../../node_modules/.cache/vm')

/** Options for `describe`: what a VM needs, and a time limit that suits its speed. */
export const needsVm = {
  ...allOf(needs.loopDisks, commands('qemu-system-x86_64', 'mmdebstrap', 'dnsmasq', 'ssh')),
  timeout: 900_000,
}

export interface VmOptions {
  /** `fresh` has no Docker. */
  readonly disk: 'fresh' | 'docker'
  /** A shell script that runs on this machine before the first boot, at full speed. `$ROOT` is the VM's file system. */
  readonly prepare?: string
}

export class Vm {
  /** The current IP address. */
  address = ''
  readonly network: Network
  /** A directory of this machine, which `stop` deletes. It has the output of the serial console, in `console.log`. */
  readonly directory: string
  readonly #disks: string
  #emulator: ChildProcess | undefined

  private constructor(disks: string, directory: string, network: Network) {
    this.#disks = disks
    this.directory = directory
    this.network = network
  }

  /** Boots a new VM and waits for its SSH server. The first call on a machine builds the disks, which takes minutes. */
  static async start({ disk, prepare = '' }: VmOptions): Promise<Vm> {
    const disks = path.join(cache, hash('sha256', await readFile(diskScript)).slice(0, 16))
    await exec('bash', [diskScript, disks], { maxBuffer: Infinity })
    const directory = await mkdtemp('/var/tmp/submarine-vm-')
    const mirror = (await readFile(path.join(disks, 'mirror'), 'utf8')).trim()
    const vm = new Vm(disks, directory, await startNetwork(directory, mirror))
    try {
      const script = `cp --sparse=always '${disks}/${disk}.img' disk.img
        mkdir root
        mount -o loop disk.img root
        export ROOT=$PWD/root
        echo 'Acquire::http::Proxy "${vm.network.proxy}";' >root/etc/apt/apt.conf.d/proxy
        sed -i s/https:/http:/ root/etc/apt/sources.list
        (${prepare || 'true'}\n)
        umount root`
      await exec('unshare', ['--mount', 'sh', '-ec', script], { cwd: directory })
      vm.address = await vm.network.nextAddress()
      await vm.powerOn()
    } catch (error) {
      await vm.stop()
      throw error
    }
    return vm
  }

  /** Returns the arguments with which the CLI logs in as `lab`, who may use sudo: the destination and its options. */
  async sshArguments(): Promise<string[]> {
    const hostKey = (await readFile(path.join(this.#disks, 'host-key'), 'utf8')).trim()
    return [`lab@${this.address}`, '-i', path.join(this.#disks, 'key'), '--host-key', hostKey]
  }

  /** Runs a script as root with `sh -e`, and returns its trimmed stdout. Throws with its output if it fails. */
  async run(script: string): Promise<string> {
    const options = [
      'BatchMode=yes',
      'LogLevel=error',
      'StrictHostKeyChecking=no',
      'UserKnownHostsFile=/dev/null',
      'ConnectTimeout=20',
      'ServerAliveInterval=20',
      // A login takes seconds, so all commands share one.
      'ControlMaster=auto',
      'ControlPersist=600',
      `ControlPath=${this.#controlPath}`,
    ].flatMap((option) => ['-o', option])
    const command = `sh -ec '${script.replaceAll("'", `'\\''`)}'`
    const login = ['-n', '-F', '/dev/null', '-i', path.join(this.#disks, 'key'), `root@${this.address}`]
    try {
      return (await exec('ssh', [...options, ...login, command], { maxBuffer: Infinity })).stdout.trim()
    } catch (error) {
      const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string }
      // If SSH itself has failed, only the console can say why.
      const serial = code === 255 ? await readFile(`${this.directory}/console.log`, 'utf8').catch(String) : ''
      const output = stdout + stderr + serial.slice(-5000)
      throw new Error(`Exit code ${code} in the VM: ${script}\n${output}`, { cause: error })
    }
  }

  /** Boots the VM from its disk, and waits for its SSH server. */
  async powerOn(): Promise<void> {
    const emulator = spawnOn(this.network.router, [
      // With a thread for each CPU, QEMU 7 and 10 can crash a kernel that patches its own code ("Oops: int3").
      ...'qemu-system-x86_64 -accel tcg,thread=single,tb-size=1024 -cpu Westmere -smp 2 -m 3584'.split(' '),
      ...'-nodefaults -display none -no-reboot -device virtio-rng-pci'.split(' '),
      ...['-serial', `file:${this.directory}/console.log`],
      ...['-kernel', `${this.#disks}/kernel`, '-initrd', `${this.#disks}/initrd`],
      // With fixed addresses, the emulator can reuse its translation of a program.
      ...['-append', 'root=/dev/vda ro console=ttyS0 mitigations=off norandmaps'],
      // This machine's page cache is the VM's disk: it survives the emulator, and the VM's own cache does not.
      ...['-drive', `file=${this.directory}/disk.img,format=raw,if=virtio,cache=unsafe`],
      ...['-netdev', 'tap,id=lan,ifname=tap0,script=no,downscript=no'],
      ...['-device', `virtio-net-pci,netdev=lan,mac=${macAddress},romfile=`],
    ])
    this.#emulator = emulator
    let errors = ''
    emulator.stderr.on('data', (text) => (errors += String(text)))
    await this.#waitForSsh(() => errors)
  }

  /** Stops the VM at once. Everything that it has not written to its disk is lost. */
  async cutPower(): Promise<void> {
    this.#emulator?.kill('SIGKILL')
    await this.#waitForPowerOff()
  }

  /** Shuts the VM down as `systemctl reboot` does, and returns how many seconds that took. `powerOn` starts it again. */
  async shutDown(): Promise<number> {
    await this.#runAndDisconnect('systemctl reboot')
    const began = performance.now()
    await this.#waitForPowerOff()
    return (performance.now() - began) / 1000
  }

  async reboot(): Promise<void> {
    await this.shutDown()
    await this.powerOn()
  }

  /** Gives the VM another address by DHCP: at once if it is running, or else at its next boot. */
  async changeAddress(): Promise<void> {
    const next = await this.network.nextAddress()
    const running = this.#isRunning()
    if (running) await this.#runAndDisconnect('networkctl reconfigure $(ls /sys/class/net | grep ^e)')
    await this.#logOut()
    this.address = next
    if (running) await this.#waitForSsh()
  }

  /** Stops the VM, and deletes its disk and its network. */
  async stop(): Promise<void> {
    await this.cutPower()
    await this.network.stop()
    await rm(this.directory, { recursive: true, force: true })
  }

  get #controlPath(): string {
    return path.join(this.directory, 'ssh')
  }

  /** Schedules a command that breaks the SSH connection, so that its exit status is not lost. */
  async #runAndDisconnect(command: string): Promise<void> {
    await this.run(`systemd-run --quiet --on-active=1 --timer-property=AccuracySec=100ms ${command}`)
  }

  #isRunning(): boolean {
    return this.#emulator?.exitCode === null && this.#emulator.signalCode === null
  }

  async #waitForSsh(errors = () => ''): Promise<void> {
    const answers = async () => {
      if (!this.#isRunning()) throw new Error(`The emulator exited. ${errors()}`)
      return this.run('true').then(
        () => true,
        () => delay(1_000, false),
      )
    }
    await eventually(`the VM answers at ${this.address}`, answers, 400)
  }

  async #waitForPowerOff(): Promise<void> {
    if (this.#emulator && this.#isRunning()) await once(this.#emulator, 'exit')
    await this.#logOut()
  }

  async #logOut(): Promise<void> {
    await exec('ssh', ['-O', 'exit', '-S', this.#controlPath, 'vm']).catch(() => undefined)
  }
}
