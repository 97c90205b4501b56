/** These libraries follow OMP_NUM_THREADS, unless their own variable is set. */
const followOpenMp = [
  'MKL_NUM_THREADS',
  'OPENBLAS_NUM_THREADS',
  'BLIS_NUM_THREADS',
  'NUMEXPR_NUM_THREADS',
  'NUMEXPR_MAX_THREADS',
]
const independent = [
  'NUMBA_NUM_THREADS',
  'RAYON_NUM_THREADS',
  'POLARS_MAX_THREADS',
  'TF_NUM_INTRAOP_THREADS',
  'OPENCV_FOR_THREADS_NUM',
  'LOKY_MAX_CPU_COUNT',
  'PYTHON_CPU_COUNT',
  'JULIA_CPU_THREADS',
  'GOMAXPROCS',
]

/**
 * Returns the variables that size thread pools by the CPU request. Libraries would otherwise count the host's CPUs.
 * `given` holds the variables of the user and the image, which are never overridden, not even indirectly.
 */
export function threadEnvironment(
  cpu: number,
  given: Readonly<Record<string, string>>,
): Record<string, string> {
  const threads = String(Math.max(1, Math.floor(cpu)))
  const openMp = 'OMP_NUM_THREADS' in given ? [] : ['OMP_NUM_THREADS', ...followOpenMp]
  const isGiven = (name: string) =>
    name in given || (name === 'NUMEXPR_MAX_THREADS' && 'NUMEXPR_NUM_THREADS' in given)
  return Object.fromEntries(
    [...openMp, ...independent].filter((name) => !isGiven(name)).map((name) => [name, threads]),
  )
}
