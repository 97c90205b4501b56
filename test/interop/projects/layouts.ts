// One small project for each way to define packages. Locks are generated, because they contain the index's addresses.
import { stringify } from 'smol-toml'
import type { Layout } from './comparison.ts'
import { builtBy, type Files, pyproject } from './project.ts'

export const uvSync = 'uv sync --locked --python "$PYTHON"'
/** Returns a command that prints a Python expression, which starts with the name of a module. */
export const print = (expression: string): string =>
  `python -c 'import ${expression.split('.')[0]}; print(${expression})'`

const source = { 'src/paper/__init__.py': 'import six\ndef main(): print("fit with", six.__version__)\n' }
const script = { description: 'A paper', scripts: { fit: 'paper:main' } }
const fit: Pick<Layout, 'check' | 'has'> = { check: ['fit', 'fit with 1.15.0'], has: 'paper==1.0' }
const setup = (args: string) => `from setuptools import Extension, setup\nsetup(${args})\n`
const oldLock = 'uv lock --upgrade-package six==1.15.0'

export const srcLayout = (backend: Parameters<typeof builtBy>[0]): Layout => ({
  files: {
    ...source,
    'pyproject.toml': pyproject(
      { ...script, dependencies: ['six<1.16', 'python-dateutil<3'] },
      builtBy(backend),
    ),
  },
  install: 'pip install -e .',
  chosen: 'pyproject.toml',
  ...fit,
})

export const locked: Layout = {
  files: { 'pyproject.toml': pyproject({ dependencies: ['six', 'colorama; sys_platform == "win32"'] }) },
  prepare: oldLock,
  install: uvSync,
  chosen: 'uv.lock',
  has: 'six==1.15.0',
}

const library = (directory: string, name: string, dependencies: string[] = []): Files => ({
  [`${directory}/pyproject.toml`]: pyproject({ name, version: '0.1', dependencies }, builtBy('uv')),
  [`${directory}/src/${name}/__init__.py`]: 'origin = "local"\n',
})

export const vendored: Layout = {
  files: {
    ...library('vendor/six', 'six'),
    'pyproject.toml': pyproject(
      { dependencies: ['six'] },
      { tool: { uv: { sources: { six: { path: 'vendor/six' } } } } },
    ),
  },
  install: 'uv sync --python "$PYTHON"',
  check: [print('six.origin'), 'local'],
}

export const extensionSource = (answer: number): string => `#include <Python.h>
static struct PyModuleDef definition = {PyModuleDef_HEAD_INIT, "fast"};
PyMODINIT_FUNC PyInit_fast(void) {
  PyObject *module = PyModule_Create(&definition);
  PyModule_AddIntConstant(module, "answer", ${answer});
  return module;
}
`

export const extension: Layout = {
  files: {
    'setup.py': setup(
      'name="paper", version="1.0", packages=["paper"], ext_modules=[Extension("paper.fast", ["csrc/fast.c"])]',
    ),
    'paper/__init__.py': 'from .fast import answer\n',
    'csrc/fast.c': extensionSource(42),
  },
  install: 'pip install -e .',
  check: [print('paper.answer'), '42'],
}

export const requirements = (...lines: string[]): Layout => ({
  files: { 'requirements.txt': `${lines.join('\n')}\n` },
  install: 'pip install -r requirements.txt',
  chosen: 'requirements.txt',
})

export const conda = (packages: string, file = 'environment.yml'): Layout => ({
  files: { [file]: `name: paper\nchannels: [conda-forge]\ndependencies: [python=3.12, pip, ${packages}]\n` },
  install: `micromamba create --yes --prefix "$PREFIX" --file ${file}`,
  chosen: file,
})

const optional = {
  ...source,
  'pyproject.toml': pyproject(
    { dependencies: ['six'], 'optional-dependencies': { training: ['idna==3.7'], plots: ['cycler'] } },
    { ...builtBy('uv'), 'dependency-groups': { dev: ['iniconfig'], lint: ['mccabe'], docs: ['mdurl'] } },
  ),
}
const selection = ['--extra', 'training', '--group', 'lint']

const poetry = (six: string) =>
  stringify({
    ...builtBy('poetry'),
    tool: {
      poetry: {
        ...script,
        name: 'paper',
        version: '1.0',
        dependencies: { python: '^3.10', six, idna: { version: '^2.8', optional: true } },
        extras: { training: ['idna'] },
        group: {
          dev: { dependencies: { iniconfig: '^1.1' } },
          lint: { optional: true, dependencies: { mccabe: '*' } },
        },
      },
    },
  })
const poetryLocked: Layout = {
  files: { ...source, 'pyproject.toml': poetry('1.15.0') },
  // The second lock keeps the old version, which pyproject.toml alone would no longer select.
  prepare: 'poetry lock; sed -i s/1.15.0/^1.15/ pyproject.toml; poetry lock',
  install: 'poetry install',
  chosen: 'poetry.lock',
  ...fit,
}

/** These need only Python in the image, and run for every change, in the suite `main-features`. */
export const quickLayouts: Record<string, Layout> = {
  'a uv.lock with an old version': locked,
  'a path source that has the name of a public package': vendored,
  'a src layout and a console script, built by flit': srcLayout('flit'),
}

export const layouts: Record<string, Layout> = {
  ...quickLayouts,
  'a src layout and a console script, built by hatchling': srcLayout('hatchling'),
  'a src layout and a console script, built by setuptools': srcLayout('setuptools'),
  'a uv workspace': {
    files: {
      ...library('packages/core', 'core', ['six']),
      ...library('packages/unused', 'unused', ['idna']),
      'pyproject.toml': pyproject(
        { dependencies: ['core'] },
        { tool: { uv: { workspace: { members: ['packages/*'] }, sources: { core: { workspace: true } } } } },
      ),
    },
    prepare: oldLock,
    install: uvSync,
    check: [print('core.origin'), 'local'],
  },
  'extras and groups in a uv.lock': {
    files: optional,
    prepare: oldLock,
    install: `${uvSync} ${selection.join(' ')}`,
    options: selection,
    has: 'idna==3.7',
  },
  'extras and groups without a lock': {
    files: optional,
    install: `uv sync --python "$PYTHON" ${selection.join(' ')}`,
    options: selection,
    has: 'idna==3.7',
  },
  "uv's overrides and constraints without a lock": {
    files: {
      'pyproject.toml': pyproject(
        { dependencies: ['python-dateutil<3', 'idna>=3'] },
        {
          tool: { uv: { 'override-dependencies': ['idna==2.10'], 'constraint-dependencies': ['six<1.16'] } },
        },
      ),
    },
    install: 'uv sync --python "$PYTHON"',
    has: 'idna==2.10',
  },
  'a setup.py that computes its requirements': {
    files: {
      ...source,
      'deps.list': 'six<1.16\n',
      'setup.py': setup(
        'name="paper", version="1.0", install_requires=list(open("deps.list")), extras_require={"training": ["idna"]}, entry_points={"console_scripts": ["fit=paper:main"]}',
      ),
    },
    install: 'pip install -e ".[training]"',
    options: ['--extra', 'training'],
    chosen: 'setup.py',
    ...fit,
  },
  'a setup.cfg, beside a pyproject.toml with only settings': {
    files: {
      ...source,
      'pyproject.toml': '[tool.black]\nline-length = 100\n',
      'setup.cfg':
        '[metadata]\nname = paper\nversion = 1.0\n[options]\ninstall_requires = six<1.16\n[options.entry_points]\nconsole_scripts =\n  fit = paper:main\n',
    },
    install: 'pip install -e .',
    ...fit,
  },
  'a version from a git tag, by setuptools_scm': {
    files: {
      ...source,
      'pyproject.toml': stringify({
        project: { name: 'paper', dynamic: ['version'], dependencies: ['six'] },
        'build-system': {
          requires: ['setuptools', 'setuptools_scm'],
          'build-backend': 'setuptools.build_meta',
        },
        tool: { setuptools_scm: { version_file: 'src/paper/_version.py' } },
      }),
    },
    prepare:
      'git init; git add .; git -c user.name=Ana -c user.email=ana@lab.example commit -m Start; git tag v2.3',
    install: 'pip install -e .',
    check: ["python -c 'from paper._version import version; print(version)'", '2.3'],
  },
  'a poetry.lock with an old version': poetryLocked,
  'extras and groups in a poetry.lock': {
    ...poetryLocked,
    install: 'poetry install --extras training --with lint',
    options: selection,
    has: 'idna==2.10',
  },
  "Poetry's tables without a lock": {
    files: { ...source, 'pyproject.toml': poetry('~1.15') },
    install: 'poetry install',
    ...fit,
  },
  'a pylock.toml': {
    ...locked,
    prepare: `${oldLock}; uv export --output-file pylock.toml; rm uv.lock pyproject.toml`,
    install: 'venv; uv pip sync --python "$PREFIX" pylock.toml',
    chosen: 'pylock.toml',
  },
  'requirements with -r, -c and -e': {
    files: {
      ...library('libs/core', 'core', ['idna']),
      'requirements.txt': '-r requirements/base.txt\n-e ./libs/core  # ours\n',
      'requirements/base.txt': '-c pins.txt\npython-dateutil<3\ncolorama; os_name == "nt"\n',
      'requirements/pins.txt': 'six==1.15.0\nidna==3.7\ncycler==0.11.0\n',
    },
    install: 'pip install -r requirements.txt',
    check: [print('core.origin'), 'local'],
    has: 'six==1.15.0',
  },
  'requirements with hashes, beside a pyproject.toml': {
    files: { ...source, 'pyproject.toml': pyproject({ ...script, dependencies: ['six'] }, builtBy('flit')) },
    prepare: 'echo six==1.15.0 | uv pip compile - --generate-hashes --output-file requirements.txt',
    install: 'pip install -r requirements.txt; pip install -e .',
    ...fit,
  },
  'a conda file named conda_env.yaml, with a pip section': {
    ...conda('pygments, {pip: [six==1.15.0]}', 'conda_env.yaml'),
    has: 'six==1.15.0',
  },
  'a conda file whose pip section has -r and -e': {
    ...conda(''),
    files: {
      ...srcLayout('flit').files,
      ...conda('{pip: [-r more.txt, -e .]}').files,
      'more.txt': 'idna<3\n',
    },
    ...fit,
  },
  'a .python-version that the image lacks': {
    ...locked,
    prepare: `${oldLock}; echo 3.10 >.python-version`,
    install: `conda_python 3.10; ${uvSync}`,
    check: [print('sys.version_info.minor'), '10'],
  },
  'a requires-python that excludes the Python of the image': {
    files: { 'pyproject.toml': pyproject({ 'requires-python': '==3.10.*', dependencies: ['markupsafe'] }) },
    install: 'conda_python 3.10; uv sync --python "$PYTHON"',
    check: [print('sys.version_info.minor'), '10'],
  },
  'a uv.lock and a shell script that uses .venv and pip': {
    ...locked,
    files: { ...locked.files, 'run.sh': 'set -e\n. .venv/bin/activate\npip install -q six\npip freeze\n' },
    install: `${uvSync}; uv pip install --python "$PREFIX" pip; [ -e .venv ] || ln -s "$PREFIX" .venv`,
    check: ['bash run.sh', 'six==1.15.0'],
  },
  'a uv.lock and `uv run --with`': {
    ...locked,
    install: `${uvSync}; uv pip install --python "$PREFIX" idna==3.10`,
    check: [`uv run --with idna==3.10 ${print('idna.__version__')}`, '3.10'],
  },
  'a uv.lock and --with': {
    ...locked,
    install: `${uvSync}; uv pip install --python "$PREFIX" "python-dateutil<3" "idna<3"`,
    options: ['--with', 'python-dateutil<3', '--with', 'idna<3'],
  },
  'no definition, but --with': {
    files: { 'train.py': '' },
    install: 'pip install "idna<3"',
    options: ['--with', 'idna<3'],
  },
  'a file that --kernel chooses': {
    files: { 'requirements.txt': 'idna\n', 'envs/gpu.txt': '-r common.txt\n', 'envs/common.txt': 'six\n' },
    install: 'pip install -r envs/gpu.txt',
    options: ['--kernel', 'envs/gpu.txt'],
    chosen: 'envs/gpu.txt',
  },
  'a uv.lock and --no-kernel': {
    files: locked.files,
    prepare: oldLock,
    install: 'venv',
    options: ['--no-kernel'],
  },
}
