import { mkdtemp } from 'node:fs/promises'
import path from 'node:path'

const script = `system=$(ldd /bin/sh | sed -n 's|.*=> \\(/.*\\)/libc\\.so\\.6 .*|\\1|p')
mkdir "$0/upper" "$0/work"
mount -t overlay none -o "lowerdir=$system,upperdir=$0/upper,workdir=$0/work" "$system"
rm "$system"/libatomic.so*
mount --bind /dev/null /etc/ld.so.cache
exec "$@"`

/** Returns the start of a command line that sees this system without libatomic. Its changes stay in `parent`. Needs root. */
export async function withoutLibatomic(parent: string): Promise<string[]> {
  return [
    '/usr/bin/env',
    'PATH=/usr/bin:/bin',
    'unshare',
    '--mount',
    'sh',
    '-ec',
    script,
    await mkdtemp(path.join(parent, 'system-')),
  ]
}
