import { expect, it } from 'vitest'
import { proxyVariables } from './proxy.ts'

const launch = { clusterHosts: ['gpu-1'], peers: { hostname: 'a', hosts: ['b:fd00::2'] } }

it("preserves the user's proxy settings and adds cluster hosts to NO_PROXY", () => {
  const site = { https_proxy: 'http://site:3128', no_proxy: '.site' }
  const exempt = 'x,y,.site,gpu-1,b,fd00::2'
  expect(proxyVariables(launch, { HTTPS_PROXY: '', NO_PROXY: 'x, y' }, site)).toEqual({
    no_proxy: exempt,
    NO_PROXY: exempt,
  })
  expect(proxyVariables(launch, { no_proxy: '*' }, site)).toMatchObject({
    no_proxy: '*',
    HTTPS_PROXY: site.https_proxy,
  })
})

it.each(['http://user:secret@site:3128', 'localhost:3128'])(
  "does not pass the host's proxy %s to a task",
  (https_proxy) => {
    expect(proxyVariables(launch, {}, { https_proxy })).not.toHaveProperty('https_proxy')
  },
)
