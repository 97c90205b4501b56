// Which code may import which. docs/architecture.md explains the layers.

/** The top-level directories of the product, and the paths outside itself that each may import. */
export const directories: Readonly<Record<string, readonly string[]>> = {
  'raft/': [],
  'contract/': [],
  'agent/': ['raft/index.ts', 'contract/'],
  'onboarding/': ['contract/'],
  'sdk/': ['contract/'],
  'cli/': ['contract/', 'onboarding/'],
  'main/': ['contract/', 'onboarding/', 'cli/pack/git-rules.ts'],
  'renderer/': ['contract/', 'main/bridge/'],
}

/** A layer's name, its paths (`*` matches within one name), and the other layers that it may import. */
export type Layer = readonly [name: string, paths: string, mayImport: string]

/**
 * The layers inside a top-level directory. A file belongs to the first layer that matches it. Tests and `testing/`
 * directories belong to no layer: they may import any, and no layer may import them.
 */
// prettier-ignore
export const layers: Readonly<Record<string, readonly Layer[]>> = {
  'raft/': [
    ['core',        'core/',                  ''],
    ['storage',     'storage/',               'core'],
    ['wire',        'wire/',                  'core storage'],
    ['driver',      'driver/',                'core storage wire'],
    ['entry',       'index.ts',               'core storage wire driver'],
  ],
  'agent/': [
    ['main',        'main.ts',                'base crypto state interface store peers pki cluster node recovery http compose'],
    ['base',        'daemon/ net/ time/',     ''],
    ['crypto',      'pki/crypto/',            ''],
    ['storages',    'external-storage/',      ''],
    ['distributed', 'distributed/',           'base'],
    ['state',       'state/ kinds/index.ts kinds/*/state.ts kinds/*/commands.ts kinds/*/rules', 'crypto distributed'],
    ['interface',   'cluster/cluster.ts cluster/recall.ts cluster/audit/origin.ts cluster/join/token.ts submitters/interface.ts', 'base state store'],
    ['program',     'sandbox/program/',       'storages sandbox node'],
    ['sandbox',     'sandbox/',               'storages state'],
    ['store',       'store/ tracking/',       'base crypto storages state interface'],
    ['peers',       'peers/',                 'base crypto state interface store'],
    ['pki',         'pki/',                   'base crypto state interface store peers'],
    ['cluster',     'cluster/',               'base crypto state interface store peers pki'],
    ['recovery',    'recovery/',              'base crypto storages state interface store pki cluster'],
    ['monitoring',  'monitoring/',            'base state interface'],
    ['plan-loop',   'scheduler/planner.ts scheduler/slices.ts', 'base state interface monitoring scheduler'],
    ['scheduler',   'scheduler/',             'state interface'],
    ['yarn',        'submitters/yarn/',       'storages interface node'],
    ['submitters',  'submitters/',            'base state interface scheduler'],
    ['controllers', 'controllers/', 'base state interface scheduler'],
    ['upgrade',     'upgrade/',               'base state interface store controllers'],
    ['node',        'node/',                  'base crypto distributed storages sandbox state interface store pki'],
    ['api',         'api/ kinds/ compat/',    'base crypto storages sandbox state interface store peers pki recovery monitoring scheduler plan-loop submitters controllers upgrade node'],
    ['gateway',     'gateway/',               'base crypto state interface peers monitoring node api'],
    ['http',        'http/',                  'base interface monitoring api gateway'],
    ['compose',     'compose/',               'base crypto storages state interface store peers pki cluster recovery monitoring scheduler plan-loop submitters controllers upgrade node api gateway http'],
  ],
}
