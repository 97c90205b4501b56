// Commands that work on a laptop, and that job scripts therefore contain.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { debianImage } from '../../setup/debian-image.ts'
import { allOf, commands, needs } from '../../setup/needs.ts'
import { layouts } from './layouts.ts'
import { type Site, startSite } from './site.ts'

const suite = { ...allOf(needs.engine, commands('debootstrap', 'git')), timeout: 900_000 }

describe('commands from a laptop', suite, () => {
  const cleanup = new AsyncDisposableStack()
  let site: Site
  beforeAll(async () => void (site = await startSite(cleanup)), 1_200_000)
  afterAll(() => cleanup.disposeAsync())

  it.each([
    {
      layout: 'extras and groups in a poetry.lock',
      accepted: [
        'poetry install --no-root',
        'poetry -q install -n --no-ansi --with dev --without=lint -E training',
        'poetry sync --only main,dev --all-extras',
        'poetry config virtualenvs.create false',
        '"$(poetry env info --path)/bin/python" -c "import idna"',
      ],
      refused: [
        'poetry install --with dev,lint',
        'poetry install --only=lint',
        'poetry install --all-groups',
        'poetry install -Egpu',
        'poetry add tqdm',
      ],
    },
    {
      layout: 'extras and groups in a uv.lock',
      accepted: [
        'uv sync --frozen --no-install-project --group dev --extra training',
        'uv sync --only-group dev',
        'uv pip install -r installed.txt',
        'pip install --upgrade pip',
        'pip install -q --user --progress-bar off -r installed.txt',
        'pip install --no-deps -e .',
      ],
      refused: [
        'uv sync --only-group lint',
        'uv sync --all-groups',
        'pip install -U pip tqdm',
        'pip install -q -r other.txt',
      ],
    },
  ])(
    'accepts only the install commands that would add nothing to $layout',
    async ({ layout, accepted, refused }) => {
      const { files, ...rest } = layouts[layout] ?? expect.unreachable()
      const script = [...accepted, ...refused].map((line) => `if ${line}; then echo '${line}'; fi`).join('\n')
      const project = await site.debian.create({
        ...rest,
        files: { ...files, 'job.sh': script, 'installed.txt': 'idna', 'other.txt': 'idna\ntqdm' },
      })
      expect(await site.debian.run(project, '--extra', 'training', '--', 'sh', 'job.sh')).toBe(
        accepted.join('\n'),
      )
    },
  )

  it("runs a Windows path, and finds an ignored file after following the failure's hint", async () => {
    const project = await site.debian.create({
      files: {
        'src/t.py': 'print(open("data/train.csv").read())',
        'data/train.csv': 'rows',
        '.gitignore': '*.csv\ndata/',
      },
    })
    const command = ['--', 'python', '.\\src\\t.py']
    const { stderr } = await site.debian.attempt(project, 'run', '--image', debianImage, ...command)
    expect(stderr).toContain('Using ./src/t.py')
    expect(stderr).toContain('`.gitignore:2:data/`')
    await project.shell(`echo '${/`(!.+?)`/.exec(stderr)?.[1]}' > .submarineignore`)
    expect(await site.debian.run(project, ...command)).toBe('rows')
  })
})
