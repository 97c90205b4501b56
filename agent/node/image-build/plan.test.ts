import { expect, test } from 'vitest'
import { type BuildPlan, planBuild } from './plan.ts'

const resolve = (name: string) =>
  Promise.resolve({
    id: `checked-${name}`,
    Env: ['URL=http://host/a'],
    OnBuild: name === 'trigger' ? ['ADD x y'] : [],
  })
const plan = (dockerfile: string) =>
  planBuild({ dockerfile }, { resolve, label: () => 'LABEL a=b', arch: 'amd64' })
const textOf = ({ stages }: BuildPlan) =>
  stages
    .flatMap(({ name, base, steps }) => [{ action: `FROM ${base} AS ${name}` }, ...steps])
    .map(({ action }) => (typeof action === 'string' ? `${action}\n` : `RUN ${JSON.stringify(action)}\n`))
    .join('')

test.each([
  ['ARG A\nARG B=${A:-"x"}\nfrom \\\r\n# comment\n  $B', 'FROM checked-x AS'],
  ['FROM a\ncopy --fr\\\nom=x a b', 'COPY --from=checked-x ["a","b"]'],
  ['FROM a\nCOPY "--from=x" a b', 'COPY ["context/'],
  ['FROM a\nRUN --mount=from=x,target=/x true', 'COPY --from=checked-x '],
  ['FROM a\nADD $URL /', 'COPY ["part-0/a","/"]'],
  ['FROM a\nADD a.tar /', 'ADD ["context/a.tar","/"]'],
  ['FROM a\nSHELL ["bash","-c"]\nRUN <<-E\n\tFROM x\n\tE', 'RUN ["bash","-c","FROM x\\n"]'],
  ['FROM a\nRUN echo "a <<E" $((1 << 2))', '<<E\\" $((1 << 2))"]'],
])('rewrites the Dockerfile %j for the classic builder', async (dockerfile, line) => {
  expect(textOf(await plan(dockerfile))).toContain(line)
})

test('gives each build step the arguments that are declared before it', async () => {
  const { stages } = await plan('FROM a\nARG A=1 # (a comment)\nRUN a\nARG TARGETARCH\nRUN b')
  expect(stages[0]?.steps.slice(1).map(({ args }) => args)).toEqual([
    { A: '1' },
    { A: '1', TARGETARCH: 'amd64' },
  ])
})

test.each([
  ['FROM trigger', 'ONBUILD'],
  ['FROM a AS b\nONBUILD COPY --from=x / /\nFROM b', 'line 3: The base has ONBUILD'],
  ['FROM a\nCOPY --from=trigger --chmod=755 a b', 'ONBUILD'],
  ['FROM a\nARG K=submarine\nLABEL "$K".task=x', 'must not start'],
  ['FROM sha256:0123abcd', 'Expected the name'],
  ['FROM 169.254.169.254/a', 'Expected the name'],
  ['FROM a\nARG U="0 --from=x"\nCOPY --chown=$U a b', 'not a valid user'],
  ['FROM a\nRUN --network=host true', '--network is not supported'],
  ['FROM a\nRUN --mount=type=secret,id=x true', 'not supported'],
  ['FROM a\nRUN --mount=source=x true', 'needs a target'],
  ['FROM a\nRUN --mount=from=sha256:0123abcd,target=/x true', 'Expected the name'],
  ['FROM a\nADD git@host:a.git /', 'git clone'],
  ['FROM a\nRUN <<E', 'no closing line'],
  ['# escape=`\nFROM a', 'not supported'],
  ['FROM --platform=linux/arm64 a', 'cannot build for'],
])('refuses the Dockerfile %j', async (dockerfile, why) => {
  await expect(async () => plan(dockerfile)).rejects.toThrow(why)
})

test("hides the GPUs from a build step, and retains the image's own GPU setting", async () => {
  const env = 'ENV NVIDIA_VISIBLE_DEVICES'
  const planned = await planBuild(
    { dockerfile: `FROM a\n${env}=all\nRUN true` },
    { resolve, label: () => '', hidesGpus: true },
  )
  expect(textOf(planned)).toContain(`${env}=void\nRUN ["/bin/sh","-c","true"]\n${env}="all"\n`)
})

test('refuses a Dockerfile whose variables grow exponentially', async () => {
  await expect(plan(`FROM a\n${'ENV URL=$URL$URL\n'.repeat(40)}`)).rejects.toThrow('256 KiB')
})
