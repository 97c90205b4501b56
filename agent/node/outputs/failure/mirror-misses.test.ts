import { expect, test } from 'vitest'
import { missesIn } from './mirror-misses.ts'

test.each([
  ['conda', 'numpy >=1.26, <2', 'numpy>=1.26,<2'],
  ['conda', 'numpy 1.26.* py312*', 'numpy=1.26.*=py312*'],
  ['conda', 'pytorch::torchvision', 'torchvision'],
  ['pip', 'transformers[torch] ~= 4.41  # pinned', 'transformers[torch]~=4.41'],
  ['pip', 'six==1.16.0 \\', 'six==1.16.0'],
  ['pip', "triton==3.1.0 ; platform_machine == 'x86_64' and sys_platform == 'linux'", 'triton==3.1.0'],
  ['pip', "numpy==2.2.6 ; python_full_version == '3.10.*'", 'numpy==2.2.6'],
  ['pip', "numpy==2.0.2 ; python_full_version < '3.10'", undefined],
  ['pip', 'tomli; python_version <= "3.9" or python_version >= "3.10"', 'tomli'],
  ['pip', "colorama==0.4.6 ; sys_platform == 'win32'", undefined],
  ['pip', "a; os_name == 'nt' and (python_version < '3.9' or os_name == 'posix')", undefined],
  ['pip', "a; 'linux' not in sys_platform", undefined],
  ['pip', "a; python_version ~= '3.11'", undefined],
  ['pip', "a; platform_release > '5'", 'a'],
  ['pip', 'a; (((', 'a'],
  ['pip', 'tool @ https://example.org/tool.zip', undefined],
  ['pip', 'six$(reboot)', undefined],
])("reads a build's %s requirement %s as %s", async (type, text, name) => {
  expect(await missesIn([`Needed from the mirror (${type}, Python 3.10): ${text}`], 'x64')).toEqual(
    name ? [{ type, name, python: '3.10', arch: 'x64' }] : [],
  )
})
