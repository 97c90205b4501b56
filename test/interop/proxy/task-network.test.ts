import { createSocket } from 'node:dgram'
import { readFile, writeFile } from 'node:fs/promises'
import { expect, it, onTestFinished } from 'vitest'
import { needs } from '../../setup/needs.ts'
import { small } from '../serving/cluster.ts'
import { Hosts } from '../training/hosts.ts'

it(
  "passes Docker's MTU and DNS settings and the HTTPS proxy to tasks",
  { ...needs.engine, timeout: 300_000 },
  async () => {
    const hosts = await Hosts.start(1, {
      agentEnv: async (address) => ({ https_proxy: `http://${address}:9` }),
    })
    onTestFinished(() => hosts.stop())
    const cli = (...args: string[]) => hosts.cli(args)
    const { host, engine } = hosts.machine('gpu-1')
    const address = host.address.replace(/\d+$/, '1')
    const queries: string[] = []
    const dns = createSocket('udp4', (query) => queries.push(String(query))).bind(53, address)
    onTestFinished(() => void dns.close())
    await cli('run', ...small, '--', 'python3', '-V')
    await hosts.killAgent('gpu-1')
    const file = `${hosts.directory}/gpu-1/daemon.json`
    await writeFile(file, (await readFile(file, 'utf8')).replace('{', `{"mtu":1400,"dns":["${address}"],`))
    await engine.restart()
    hosts.restartAgent('gpu-1')
    const script = `import os, socket, ssl, urllib.request as web
try: socket.gethostbyname("intranet.example.org")
except OSError: pass
reply = web.urlopen(os.environ["SUBMARINE_API"] + "/livez", context=ssl.create_default_context(cafile=os.environ["SUBMARINE_CA"]))
print(reply.status, os.environ["HTTPS_PROXY"], open("/sys/class/net/eth0/mtu").read())`
    expect(await cli('run', ...small, '--', 'python3', '-c', script)).toContain(
      `200 http://${address}:9 1400`,
    )
    expect(queries.join()).toContain('intranet')
  },
)
