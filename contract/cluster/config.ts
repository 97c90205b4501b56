// The table of plain cluster settings. The API, the CLI, the console and the reference are all driven by it.
import { z } from 'zod'
import type { Action } from '../api/permission.ts'
import { parseSize } from '../grammar/bytes.ts'
import { formatLimit } from '../grammar/duration.ts'
import { parsedBy, seconds } from '../workload/scheduling-input.ts'
import { bytesText } from '../workload/spec-to-input.ts'
import { ContainerPolicy } from './policy.ts'
import { defaultRanges, isSubnetRange } from './subnets.ts'

/** A value is text wherever users see it. All users can read every setting, so none may hold a secret. */
export interface Setting<T = unknown> {
  /** Parses the text into the value that is stored, which must be JSON. */
  readonly schema: z.ZodType<T>
  /** Returns the text of a value. Default: `String`. */
  format?(this: void, value: T): string
  readonly default: NoInfer<T>
  /** Changing the setting needs this permission, and `cluster:admin`. */
  readonly permission: Action
  /** The state level from which agents obey the setting. Until all nodes have it, a change is refused. */
  readonly level: number
  readonly text: readonly [en: string, zh: string]
}

const setting = <T>(declared: Setting<T>) => declared

/** Returns the schema and format of a value that can also be a word such as "none", which is stored as null. */
const orWord = <T>(word: string, schema: z.ZodType<T>, format: (value: T) => string = String) => ({
  schema: z.preprocess((text) => (text === word ? null : text), schema.nullable()),
  format: (value: T | null) => (value === null ? word : format(value)),
})

const price = z
  .string()
  .trim()
  .regex(/^\d{1,6}(\.\d+)?$/, 'expected a price below 1000000, such as 1.50')
  .transform(Number)
const modelPrices = z
  .string()
  .transform((text) => (text === 'none' ? [] : text.split(',').map((pair) => pair.split('='))))
  .pipe(
    z.array(z.tuple([z.string().trim().min(1).max(100), price], 'expected MODEL=PRICE, such as A100=1.50')),
  )
  .transform((pairs) => Object.fromEntries(pairs))
// `3m` is refused, because it may be meant as three months.
const daysOrHours = z
  .custom<string | number>()
  .refine(
    (text) => !/^([1-9]\d* ?m?|none)$/i.test(String(text).trim()),
    'expected days or hours, such as 14d or 12h, or never',
  )
  .pipe(seconds(0, 36_500 * 86_400))
const imageAge = orWord('never', daysOrHours, (age) => (age ? formatLimit(age) : '0'))

export const settings = {
  bandwidth: setting({
    ...orWord('none', parsedBy(z.string(), parseSize), bytesText),
    default: null,
    permission: 'policy:admin',
    level: 1,
    text: [
      'Bytes per second that each node may use for syncs, repairs and prefetching, such as 50Mi. Transfers that a job or a user waits for have no limit.',
      '每个节点每秒可用于同步、修复和预取的字节数，例如 50Mi。作业或用户正在等待的传输不受限制。',
    ],
  }),
  'max-voters': setting({
    // More than seven would slow down writes without adding safety.
    schema: z.enum(['3', '5', '7'], 'expected 3, 5 or 7').transform(Number),
    default: 5,
    permission: 'cluster:admin',
    level: 1,
    text: [
      'Maximum number of nodes that elect the leader and commit changes: 3, 5 or 7. A majority of them must be running.',
      '选举领导者并提交更改的节点数上限：3、5 或 7。其中多数必须处于运行状态。',
    ],
  }),
  'subnet-range': setting({
    ...orWord(
      'auto',
      z
        .string()
        .refine(isSubnetRange, 'expected a private IPv4 range of /20 or larger, such as 10.200.0.0/16'),
    ),
    default: null,
    permission: 'policy:admin',
    level: 4,
    text: [
      `Range for the Docker networks of tasks, which your site must not use, such as 10.200.0.0/16. With auto, nodes try ${defaultRanges.join(', then ')}.`,
      `任务的 Docker 网络所用的地址范围，须为本单位未使用的范围，例如 10.200.0.0/16。auto 表示依次尝试 ${defaultRanges.join('、')}。`,
    ],
  }),
  'volume-storage': setting({
    ...orWord('none', ContainerPolicy.shape.mounts.unwrap().element.shape.path),
    default: null,
    permission: 'cluster:admin',
    level: 1,
    text: [
      "Directory for new volumes that all nodes share, such as one on NFS. Root should own it, with mode 1777. With none, they are on the nodes' disks. Existing volumes do not move.",
      '所有节点共享的新存储卷目录（如位于 NFS 上），应属于 root 且权限为 1777。none 表示使用节点磁盘。现有存储卷的位置不变。',
    ],
  }),
  'node-image-retention': setting({
    ...imageAge,
    default: 28 * 86_400,
    permission: 'cluster:admin',
    level: 1,
    text: [
      'Time after which an unused image that an agent pulled is removed from Docker, such as 14d, or never.',
      'Agent 拉取的镜像未使用多久后从 Docker 中移除，例如 14d，或 never（永不）。',
    ],
  }),
  'cluster-image-retention': setting({
    ...imageAge,
    default: null,
    permission: 'cluster:admin',
    level: 1,
    text: [
      "Time after which an unused imported image is deleted, if it has no name or is also in a node's Docker, such as 90d, or never.",
      '没有名称或节点 Docker 中也存在的已导入镜像未使用多久后删除，例如 90d，或 never（永不）。',
    ],
  }),
  'session-idle-limit': setting({
    ...orWord('none', seconds(60, 7 * 86_400), formatLimit),
    default: null,
    permission: 'policy:admin',
    level: 4,
    text: [
      'Longest idle timeout of a session, such as 4h. A session with GPUs also stops when they have been unused for this long.',
      '会话空闲超时的上限，例如 4h。带 GPU 的会话在其 GPU 未被使用达到此时长后也会停止。',
    ],
  }),
  suspend: setting({
    schema: z.enum(['on', 'off'], 'expected on or off'),
    default: 'on',
    permission: 'policy:admin',
    level: 5,
    text: [
      'Whether idle sessions, idle models and preempted jobs give up their GPU and retain their memory, on nodes that pass the test. With off, they are stopped.',
      '在通过测试的节点上，空闲会话、空闲模型和被抢占的作业是否释放 GPU 并保留内存。off 表示直接停止它们。',
    ],
  }),
  'accepted-warnings': setting({
    schema: z
      .string()
      .transform((text) => (text === 'none' ? [] : text.split(',').map((one) => one.trim())))
      .pipe(
        z
          .array(
            z
              .string()
              .regex(
                /^(backup|old-backup|setup|disk:[\w.-]{1,63})$/,
                'expected backup, old-backup, setup or disk:NODE',
              ),
          )
          .max(200),
      ),
    format: (names) => names.join() || 'none',
    default: [],
    permission: 'cluster:admin',
    level: 4,
    text: [
      'Warnings that the overview and the status leave out, separated by commas: backup, old-backup, disk:NODE, and setup for the checklist.',
      '概览和状态中不再显示的警告，以逗号分隔：backup、old-backup、disk:节点名，以及 setup（初始设置清单）。',
    ],
  }),
  currency: setting({
    schema: z.string().regex(/^[A-Za-z€$£¥]{1,12}$/, 'expected a currency such as EUR'),
    default: 'EUR',
    permission: 'quota:admin',
    level: 1,
    text: ['Unit of prices and budgets, such as USD or points.', '价格和预算的单位，例如 CNY 或 points。'],
  }),
  'gpu-price': setting({
    schema: price,
    default: 0,
    permission: 'quota:admin',
    level: 1,
    text: [
      'Price per GPU-hour, for models without their own price. New prices apply to the whole runtime of running tasks, but not to finished ones.',
      '每 GPU 小时的价格，用于未单独定价的型号。新价格适用于运行中任务的全部运行时间，已结束任务的费用不变。',
    ],
  }),
  'gpu-model-prices': setting({
    schema: modelPrices,
    format: (prices) => Array.from(Object.entries(prices), (pair) => pair.join('=')).join() || 'none',
    default: {},
    permission: 'quota:admin',
    level: 1,
    text: [
      'Prices per GPU-hour by a part of the model name, such as A100=1.50,H100=3. The longest match applies. A new value replaces the whole list.',
      '按型号名称的一部分设置每 GPU 小时的价格，例如 A100=1.50,H100=3。以最长的匹配为准。新值会替换整个列表。',
    ],
  }),
  'cpu-price': setting({
    schema: price,
    default: 0,
    permission: 'quota:admin',
    level: 1,
    text: ['Price per CPU-hour.', '每 CPU 小时的价格。'],
  }),
  'memory-price': setting({
    schema: price,
    default: 0,
    permission: 'quota:admin',
    level: 1,
    text: ['Price per GiB-hour of memory.', '每 GiB 内存每小时的价格。'],
  }),
}

export type SettingName = keyof typeof settings
export type SettingValue<N extends SettingName> = (typeof settings)[N]['default']

export const settingNames = Object.keys(settings) as SettingName[]
export const isSettingName = (name: string): name is SettingName => Object.hasOwn(settings, name)

/** Returns a value as users type it. */
export function settingText(name: SettingName, value: unknown): string {
  const { format = String }: Setting = settings[name]
  return format(value)
}
