// One host that runs plain JupyterLab in a container and sessions of a cluster, with the same image, packages and memory.
import path from 'node:path'
import { presets } from '../../../contract/kernels/presets.ts'
import { shippedFiles } from '../../../agent/daemon/shipped-files.ts'
import { findNode } from '../../../cli/pinned-node.js'
import { eventually } from '../../cluster/lab.ts'
import { cliEntry } from '../../setup/cli-entry.ts'
import { debianImage, loadDebianImage } from '../../setup/debian-image.ts'
import { exec, startProxy } from '../serving/cluster.ts'
import { Hosts } from '../training/hosts.ts'

/** The packages of the comparison. */
export const project = path.join(import.meta.dirname, 'project')
const memory = 1024 ** 3
const certificates = '/etc/ssl/certs/ca-certificates.crt'

export type Site = Awaited<ReturnType<typeof startSite>>

/** Disposing of `cleanup` stops the site, also after a failed start. */
export async function startSite(cleanup: AsyncDisposableStack) {
  let proxy = ''
  const agentEnv = async (address: string) => {
    proxy = cleanup.adopt(await startProxy(address), (one) => one.stop()).url
    return {}
  }
  const hosts = cleanup.adopt(await Hosts.start(1, { share: ['2', '12Gi'], agentEnv }), (one) => one.stop())
  await hosts.cli(['environment', 'settings', '--proxy', proxy])
  await loadDebianImage(hosts.machine('gpu-1').engine.docker)
  const env = [`https_proxy=${proxy}`, `PIP_CERT=${certificates}`, `SSL_CERT_FILE=${certificates}`]
  const options = ['--image', debianImage, '--cpu', '1', '--memory', String(memory)]
  return {
    hosts,
    /** These return the URL that opens JupyterLab. */
    startPlain: () => startPlain(hosts, env),
    startSession: (name: string, ...more: string[]) =>
      hosts.cli(['notebook', 'start', name, ...options, ...env.flatMap((one) => ['--env', one]), ...more]),
    /** Runs a shell script in a session with the CLI, and returns its output. */
    async shell(session: string, ...script: string[]): Promise<string> {
      const args = [cliEntry, 'exec', session, '--', 'sh', '-c', ...script]
      const running = exec(findNode(), args, { env: { ...process.env, ...hosts.env } })
      running.child.stdin?.end()
      return (await running).stdout
    },
  }
}

/** Installs JupyterLab and the project's packages into one virtual environment, as its documentation says. */
async function startPlain(hosts: Hosts, env: string[]): Promise<string> {
  const { engine, host } = hosts.machine('gpu-1')
  const lab = presets.jupyterlab.kernel.dependencies?.find((one) => /^jupyterlab=/.test(one as string))
  const script = `uv venv -q --seed /venv && . /venv/bin/activate
    uv pip install -q -r /project/requirements.txt '${(lab as string).replace('=', '==')}.*'
    jupyter labextension disable @jupyterlab/apputils-extension:announcements
    exec jupyter lab --allow-root --no-browser --ip 0.0.0.0 --IdentityProvider.token=plain \\
      --ServerApp.terminado_settings='{"shell_command": ["bash"]}'`
  const container = await engine.docker.createContainer({
    Image: debianImage,
    Cmd: ['sh', '-ec', script],
    Env: env,
    WorkingDir: '/code',
    HostConfig: {
      Binds: [`${project}:/project:ro`, `${shippedFiles.uv}:/usr/local/bin/uv:ro`],
      NetworkMode: 'host',
      Init: true,
      Memory: memory,
      MemorySwap: memory,
    },
  })
  await container.start()
  const url = `http://${host.address}:8888`
  const answers = () =>
    fetch(`${url}/api`).then(
      ({ ok }) => ok,
      () => false,
    )
  await eventually('plain JupyterLab answers', answers, 600)
  return `${url}/lab?token=plain`
}
