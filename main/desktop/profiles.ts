import { readFile, rename } from 'node:fs/promises'
import { z } from 'zod'
import type { Report } from './failures.ts'
import { writePrivately } from './private-file.ts'

const Profile = z.strictObject({
  /** The cluster's ID. Adding the same cluster again replaces its profile. */
  id: z.string().min(1),
  name: z.string(),
  addresses: z.array(z.string()).min(1),
  /** The cluster's CA certificate (PEM). Absent for plain HTTP on this machine. */
  ca: z.string().optional(),
  /** The SSH route to the agents, written like ProxyJump. Absent if they are reached directly. */
  ssh: z.string().optional(),
  /** The only address that is verified with the system's CAs instead, such as a reverse proxy. */
  publicOrigin: z.string().optional(),
  fingerprint: z.string().optional(),
})
export type Profile = z.infer<typeof Profile>

const Profiles = z.strictObject({
  version: z.literal(1),
  current: z.string().optional(),
  profiles: z.array(Profile),
})
type Profiles = z.infer<typeof Profiles>

/** The saved clusters, in one private file. Login tokens are stored in the Vault. */
export class ProfileStore {
  readonly #file: string
  #data: Profiles
  private constructor(file: string, data: Profiles) {
    this.#file = file
    this.#data = data
  }

  /** Opens the store. A damaged file is renamed, not overwritten, so that it can be recovered. Throws if the file is unreadable. */
  static async open(file: string, report?: Report): Promise<ProfileStore> {
    const text = await readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT')
        throw new Error(`Cannot read ${file} (${error.code}). Fix its permissions, or delete it.`)
    })
    if (text === undefined) return new ProfileStore(file, { version: 1, profiles: [] })
    const parsed = Profiles.safeParse(parseJson(text))
    if (parsed.success) return new ProfileStore(file, parsed.data)
    await rename(file, `${file}.damaged`)
    report?.('Your saved connections are damaged. Add them again.', `The old file is now ${file}.damaged.`)
    return new ProfileStore(file, { version: 1, profiles: [] })
  }

  get all(): readonly Profile[] {
    return this.#data.profiles
  }
  get current(): Profile | undefined {
    return this.#data.profiles.find((p) => p.id === this.#data.current)
  }

  async put(profile: Profile, makeCurrent: boolean): Promise<void> {
    const others = this.#data.profiles.filter((p) => p.id !== profile.id)
    const current = makeCurrent ? profile.id : this.#data.current
    await this.#save({
      version: 1,
      ...(current === undefined ? {} : { current }),
      profiles: [...others, profile],
    })
  }

  /** Selects a profile. Returns false if it does not exist. */
  async use(id: string): Promise<boolean> {
    if (!this.#data.profiles.some((p) => p.id === id)) return false
    await this.#save({ ...this.#data, current: id })
    return true
  }

  async remove(id: string): Promise<void> {
    const profiles = this.#data.profiles.filter((p) => p.id !== id)
    const { current, ...rest } = { ...this.#data, profiles }
    await this.#save(current === undefined || current === id ? rest : { ...rest, current })
  }

  async #save(data: Profiles): Promise<void> {
    await writePrivately(this.#file, JSON.stringify(data, null, 2) + '\n')
    this.#data = data
  }
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}
