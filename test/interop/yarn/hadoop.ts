import { copyFile, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { kerberosConfig } from '../../../agent/node/inputs/secrets/kerberos/config.ts'
import type { Host } from '../../docker/lan.ts'
import type { TestRealm } from '../../setup/realm.ts'
import { exec } from '../storage/daemons.ts'
import { hadoopJars, launchHdfs } from '../storage/hdfs.ts'

/** Starts HDFS, ZooKeeper and YARN, with a home directory for the user ml. With a realm, they run in secure mode. */
export async function startHadoop(host: Host, realm?: TestRealm) {
  const directory = await mkdtemp(path.join(tmpdir(), 'submarine-yarn-'))
  const env = { ...process.env, KRB5_CONFIG: `${directory}/krb5.conf`, KRB5CCNAME: `${directory}/ticket` }
  const krb5 = `-Djava.security.krb5.conf=${env.KRB5_CONFIG}`
  const settings = {
    ...yarnSettings(host, directory),
    'yarn.service.am.java.opts': `-Xmx256m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData ${krb5} -Djdk.net.hosts.file=${directory}/hosts`,
    ...(realm && (await secure(host, realm, directory, env))),
  }
  const {
    daemons,
    conf,
    java,
    url: webhdfs,
  } = await launchHdfs(host, settings, [krb5, '-Dzookeeper.admin.enableServer=false'])
  await copyFile(`${conf}/hosts`, `${directory}/hosts`)
  // A Hadoop distribution has this file. Without it, application masters log too little.
  await writeFile(`${conf}/yarnservice-log4j.properties`, masterLogging)
  const variables = [
    'env',
    '-i',
    'PATH=/usr/bin:/bin',
    'JAVA_HOME=/usr',
    `HADOOP_CONF_DIR=${conf}`,
    `HADOOP_HOME=${directory}`,
  ]
  daemons.start([...java('zookeeper.server.ZooKeeperServerMain'), '2181', 'zookeeper'])
  daemons.start([...variables, ...java('hadoop.yarn.server.resourcemanager.ResourceManager')])
  // The PID namespace ends the containers together with the NodeManager. The shell reaps orphans.
  const namespace = ['unshare', '--pid', '--kill-child', '--mount-proc', 'bash', '-c', '"$@"; exit', '-']
  daemons.start([...variables, ...namespace, ...java('hadoop.yarn.server.nodemanager.NodeManager')])

  const url = `http://${host.address}:8088`
  const asRoot = async (target: string, ...options: string[]) => {
    const line = ['-sSL', '--fail-with-body', '--noproxy', '*', '--negotiate', '-u', ':', ...options]
    return (await exec('curl', [...line, realm ? target : `${target}&user.name=root`], { env })).stdout
  }
  const hdfs = (request: string, ...options: string[]) =>
    asRoot(`${webhdfs}/webhdfs/v1/${request}`, ...options)
  const yarn = (request: string, ...options: string[]) =>
    asRoot(`${url}/ws/v1/cluster/${request}`, ...options)
  // This is what `yarn app -enableFastLaunch` does.
  await exec('tar', ['-cf', `${directory}/services.tar`, '-C', await hadoopJars(), '.'])
  await daemons.ready(() => hdfs('user/ml?op=MKDIRS', '-XPUT'))
  await hdfs('tmp?op=MKDIRS&permission=1777', '-XPUT')
  await hdfs('user/ml?op=SETOWNER&owner=ml', '-XPUT')
  await daemons.ready(() => hdfs('probe?op=CREATE&noredirect=true', '-XPUT'))
  await hdfs('services.tar?op=CREATE', '-T', `${directory}/services.tar`)
  await daemons.ready(async () => {
    if (!(await yarn('metrics?')).includes('"activeNodes":1')) throw new Error('No NodeManager is active.')
  })
  const stop = async () => {
    await daemons.stop()
    await rm(directory, { recursive: true, force: true, maxRetries: 10 })
  }
  return { url, webhdfs, directory, hdfs, yarn, stop }
}

const masterLogging = `log4j.rootLogger=INFO,file
log4j.appender.file=org.apache.log4j.FileAppender
log4j.appender.file.File=\${LOG_DIR}/serviceam.log
log4j.appender.file.layout=org.apache.log4j.SimpleLayout
`

const yarnSettings = ({ address }: Host, directory: string) => ({
  'yarn.resourcemanager.hostname': address,
  'yarn.resourcemanager.connect.retry-interval.ms': '1000',
  'yarn.nodemanager.hostname': address,
  'yarn.nodemanager.local-dirs': `${directory}/local`,
  'yarn.nodemanager.log-dirs': `${directory}/logs`,
  'yarn.nodemanager.resource.memory-mb': '16384',
  // Otherwise the NodeManager leaves memory limits to cgroups, which it does not use here.
  'yarn.nodemanager.resource.memory.enforced': 'false',
  'yarn.nodemanager.vmem-check-enabled': 'false',
  'yarn.nodemanager.disk-health-checker.max-disk-utilization-per-disk-percentage': '100',
  'yarn.scheduler.minimum-allocation-mb': '128',
  'yarn.scheduler.capacity.root.queues': 'default',
  'yarn.scheduler.capacity.root.default.capacity': '100',
  'yarn.scheduler.capacity.maximum-am-resource-percent': '1',
  'yarn.webapp.api-service.enable': 'true',
  'yarn.service.framework.path': '/services.tar',
})

/** Creates the daemons' principals and keytabs, logs in as their user, and returns the settings of secure mode. */
async function secure({ address }: Host, kdc: TestRealm, directory: string, env: NodeJS.ProcessEnv) {
  const { realm } = kdc
  const config = kerberosConfig({ realms: [{ realm, kdcs: [kdc.kdc], domains: [] }] }, realm)
  await writeFile(`${directory}/krb5.conf`, config)
  const principal = (name: string) => `${name}/${address}@${realm}`
  const keytab = (name: string) => `${directory}/${name}.keytab`
  for (const name of ['root', 'HTTP', 'ml']) {
    kdc.admin(`addprinc -randkey ${principal(name)}`)
    await writeFile(keytab(name), await kdc.keytab(principal(name)))
  }
  await exec('kinit', ['-kt', keytab('root'), principal('root')], { env })
  return {
    'hadoop.security.authentication': 'kerberos',
    'hadoop.proxyuser.root.hosts': '*',
    'hadoop.proxyuser.root.users': 'ml',
    'hadoop.http.filter.initializers': 'org.apache.hadoop.security.AuthenticationFilterInitializer',
    'hadoop.http.authentication.type': 'kerberos',
    'hadoop.http.authentication.kerberos.principal': principal('HTTP'),
    'hadoop.http.authentication.kerberos.keytab': keytab('HTTP'),
    // Cookies expire during a test.
    'hadoop.http.authentication.token.validity': '20',
    'dfs.block.access.token.enable': 'true',
    'ignore.secure.ports.for.testing': 'true',
    'dfs.namenode.kerberos.principal': principal('root'),
    'dfs.namenode.keytab.file': keytab('root'),
    'dfs.datanode.kerberos.principal': principal('root'),
    'dfs.datanode.keytab.file': keytab('root'),
    'yarn.resourcemanager.principal': principal('root'),
    'yarn.resourcemanager.keytab': keytab('root'),
    'yarn.nodemanager.principal': principal('root'),
    'yarn.nodemanager.keytab': keytab('root'),
  }
}
