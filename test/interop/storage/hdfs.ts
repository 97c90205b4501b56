import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { hostname } from 'node:os'
import path from 'node:path'
import type { Host } from '../../docker/lan.ts'
import { Daemons, exec, installed } from './daemons.ts'

/** Downloads Hadoop's jars with Maven, and returns their directory. */
export async function hadoopJars(): Promise<string> {
  const pom = await readFile(path.join(import.meta.dirname, 'hadoop.pom.xml'), 'utf8')
  const prefix = await installed(pom, async (cwd) => {
    await writeFile(path.join(cwd, 'pom.xml'), pom)
    const goal = ['dependency:copy-dependencies', '-DincludeScope=runtime', '-DoutputDirectory=lib']
    await exec('mvn', ['--batch-mode', '--quiet', ...goal], { cwd })
  })
  return path.join(prefix, 'lib')
}

/** Starts a NameNode and a DataNode without waiting for them. `java` returns the command line of another daemon. */
export async function launchHdfs(host: Host, settings: Record<string, string>, javaOptions: string[] = []) {
  const jars = await hadoopJars()
  const daemons = new Daemons(host)
  const url = `http://${host.address}:9870`
  const filesystem = `hdfs://${host.address}:8020`
  const conf = await configure(daemons.directory, {
    'fs.defaultFS': filesystem,
    'hadoop.tmp.dir': daemons.directory,
    'dfs.replication': '1',
    'dfs.namenode.http-address': `${host.address}:9870`,
    'dfs.datanode.hostname': host.address,
    'dfs.namenode.datanode.registration.ip-hostname-check': 'false',
    // Small pages, so that tests with few files need several.
    'dfs.ls.limit': '3',
    ...settings,
  })
  // The host's name must resolve without DNS, or every Java process waits for it.
  await writeFile(
    path.join(conf, 'hosts'),
    `127.0.0.1 localhost\n${host.address} ${host.address} ${hostname()}\n`,
  )
  const java = (main: string) => [
    // This Hadoop needs the security manager, which Java 24 disabled. Debian's Java is older.
    ...['/usr/bin/java', '-Xmx400m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData'],
    ...[`-Djava.io.tmpdir=${daemons.directory}`, `-Djdk.net.hosts.file=${conf}/hosts`],
    ...['--add-opens=java.base/java.lang=ALL-UNNAMED', '-cp', `${conf}:${jars}/*`],
    ...javaOptions,
    `org.apache.${main}`,
  ]
  const [command = '', ...args] = host.command([...java('hadoop.hdfs.server.namenode.NameNode'), '-format'])
  await exec(command, args)
  daemons.start(java('hadoop.hdfs.server.namenode.NameNode'))
  daemons.start(java('hadoop.hdfs.server.datanode.DataNode'))
  return { daemons, conf, java, url, filesystem }
}

/**
 * Starts a NameNode and a DataNode. `credentials` is the user that owns /data, and `reader` may only read it. `url` is
 * WebHDFS, and `filesystem` is for Hadoop's own clients. `settings` are added to the configuration.
 */
export async function startHdfs(host: Host, settings: Record<string, string> = {}) {
  const { daemons, url, filesystem } = await launchHdfs(host, settings)
  const asRoot = async (request: string) => {
    const answer = await fetch(`${url}/webhdfs/v1/${request}&user.name=root`, { method: 'PUT' })
    if (!answer.ok) throw new Error(await answer.text())
  }
  // This fails until the DataNode has registered.
  await daemons.ready(() => asRoot('probe?op=CREATE&noredirect=true'))
  await asRoot('data?op=MKDIRS')
  await asRoot('data?op=SETOWNER&owner=writer')
  return { url, filesystem, credentials: { user: 'writer' }, reader: { user: 'reader' }, stop: daemons.stop }
}

/** Writes Hadoop's configuration directory, and returns its path. */
async function configure(directory: string, settings: Record<string, string>): Promise<string> {
  const conf = path.join(directory, 'conf')
  // The servers need these directories on the class path, and the jars do not have them.
  for (const name of ['hdfs', 'datanode']) await mkdir(path.join(conf, 'webapps', name), { recursive: true })
  const properties = Object.entries(settings).map(
    ([name, value]) => `<property><name>${name}</name><value>${value}</value></property>`,
  )
  for (const name of ['core-site.xml', 'hdfs-site.xml', 'yarn-site.xml', 'capacity-scheduler.xml'])
    await writeFile(path.join(conf, name), `<configuration>${properties.join('\n')}</configuration>`)
  const logging = [
    'log4j.rootLogger=WARN,console',
    'log4j.appender.console=org.apache.log4j.ConsoleAppender',
    'log4j.appender.console.layout=org.apache.log4j.SimpleLayout',
  ]
  await writeFile(path.join(conf, 'log4j.properties'), logging.join('\n'))
  return conf
}
