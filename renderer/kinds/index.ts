import type { Kind, KindName } from '../../contract/kinds/index.ts'
import { texts } from '../messages/language.ts'

/** The kind that each page lists. The directory named after the kind holds its `Page.svelte` and `icon.ts`. */
export const kindPages = {
  projects: 'project',
  templates: 'template',
  notebooks: 'notebook',
  datasets: 'dataset',
  models: 'model',
  endpoints: 'endpoint',
  environments: 'environment',
  secrets: 'secret',
  volumes: 'volume',
  storages: 'storage',
  schedules: 'schedule',
  notifications: 'notification',
  computes: 'compute',
} as const satisfies { [K in KindName as Kind<K>['plural']]: K }

export const kindTitles: Readonly<Record<KindPage, string>> = texts({
  projects: ['Projects', '项目'],
  templates: ['Templates', '模板'],
  notebooks: ['Notebooks', '笔记本'],
  datasets: ['Datasets', '数据集'],
  models: ['Models', '模型'],
  endpoints: ['Endpoints', '服务端点'],
  environments: ['Environments', '环境'],
  secrets: ['Secrets', '机密'],
  volumes: ['Volumes', '存储卷'],
  storages: ['Storages', '外部存储'],
  schedules: ['Schedules', '定时计划'],
  notifications: ['Notifications', '通知'],
  computes: ['Compute clusters', '计算集群'],
})

export type KindPage = keyof typeof kindPages
export const kindPageNames = Object.keys(kindPages) as KindPage[]
