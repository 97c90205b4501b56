// Converts between the text of KernelFields and the `kernel` of a run.
import { requirementLines } from '../../../contract/kernels/definition.ts'
import type { RunKernel } from '../../../contract/kernels/kernel.ts'

export interface KernelValues {
  /** Empty: the project in the code is installed. */
  install: 'no' | ''
  kernelFile: string
  /** Names, separated by commas. */
  extras: string
  groups: string
  apt: string
  python: string
  asOf: string
  /** One pip package per line. */
  packages: string
  /** The fields that only the YAML can set. They are preserved when the form changes. */
  otherKernel: RunKernel
}

export function fromKernel({
  file,
  extras = [],
  groups = [],
  apt = [],
  python = '',
  asOf = '',
  with: packages = [],
  ...otherKernel
}: RunKernel = {}): KernelValues {
  return {
    install: file === false ? 'no' : '',
    kernelFile: file || '',
    extras: extras.join(', '),
    groups: groups.join(', '),
    apt: apt.join(', '),
    packages: packages.join('\n'),
    python,
    asOf,
    otherKernel,
  }
}

/** Returns the spec field `kernel`, or no field if the form has its defaults. */
export function kernelOf(values: KernelValues): { kernel?: RunKernel } {
  const [extras, groups, apt] = [values.extras, values.groups, values.apt].map((text) =>
    text.match(/[^\s,，]+/g),
  )
  const file = values.kernelFile.trim()
  const packages = requirementLines(values.packages)
  const python = values.python.trim()
  const asOf = values.asOf.trim()
  const kernel: RunKernel = {
    ...values.otherKernel,
    ...(values.install === 'no'
      ? { file: false }
      : { ...(file && { file }), ...(extras && { extras }), ...(groups && { groups }) }),
    ...(python && { python }),
    ...(asOf && { asOf }),
    ...(apt && { apt }),
    ...(packages.length && { with: packages }),
  }
  return Object.keys(kernel).length ? { kernel } : {}
}
