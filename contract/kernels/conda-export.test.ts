import { expect, test } from 'vitest'
import { readExport } from './conda-export.ts'

const read = (text: string) => readExport(text, 'requirements.txt')?.kernel
const forge = 'https://mirror.example/cloud/conda-forge/linux-64'

test.each([
  ['numpy=1.26.4=py312_0\r\ntqdm>=4', { python: '3.12', pip: ['numpy==1.26.4', 'tqdm>=4'] }],
  [
    `_libgcc_mutex=0.1=main
    mkl_fft=1.3.1=py38hd3c417c_0
    python=3.8.12=h12debd9_0
    pytorch=1.10.1=py3.8_cuda10.2_cudnn7.6.5_0
    typing-extensions=4.1.1=pypi_0
    typing_extensions=3.10.0.2=pyh06a4308_0`,
    { python: '3.8', pip: ['torch==1.10.1', 'typing-extensions==4.1.1'] },
  ],
  [
    '# platform: linux-64\npython=3.10.13=hd12c33a_0_cpython\nsix=1.16.0=pypi_0',
    { dependencies: ['python=3.10.13=hd12c33a_0_cpython'], pip: ['six==1.16.0'] },
  ],
  [
    '# platform: win-64\npython=3.10.13=h4de0772_0_cpython\npywin32=306=py310h00ffb61_2\nsix=1.16.0=pypi_0',
    { python: '3.10', pip: ['six==1.16.0'] },
  ],
  [
    `# platform: linux-64\n@EXPLICIT\n${forge}/python-3.10.13-hd12c33a_0_cpython.conda#f3a8`,
    { dependencies: ['python=3.10.13=hd12c33a_0_cpython'], pip: [] },
  ],
  ['thop=0.0.31-2005241907=pypi_0', { pip: ['thop==0.0.31-2005241907'] }],
  ['# Name  Version  Build  Channel\nsix   1.16.0   pypi_0   pypi', { pip: ['six==1.16.0'] }],
  ['Package Version\n------- -------\nsix     1.16.0\nown 0.1 /home/ana/own', { pip: ['six==1.16.0'] }],
])('reads the export %j', (text, kernel) => expect(read(text)).toEqual(kernel))

test.each(['numpy=1.26.4', 'numpy == 1.26.4', 'a==1 --hash=sha256:ab', 'a>=1,<=2', 'a===1', '# a=1=py_0'])(
  'leaves %j to the installer',
  (text) => expect(read(text)).toBeUndefined(),
)

test("does not replace a private channel's package with a public one", () =>
  expect(() => read('@EXPLICIT\nhttps://conda.lab/noarch/own-1.0-py_0.conda')).toThrow(
    'conda list --explicit',
  ))
