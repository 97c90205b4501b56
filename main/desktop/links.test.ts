import { expect, it } from 'vitest'
import { linkHandlers } from './links.ts'

function desktop() {
  const opened: string[] = []
  const links = linkHandlers({
    confirmLink: async (url) => url.includes('yes'),
    openLink: async (url) => void opened.push(url),
  })
  return { opened, open: (url: string) => links['links.open']({ url }) }
}

it('opens an HTTPS link only after a confirmation', async () => {
  const { opened, open } = desktop()
  expect(await open('https://huggingface.co/no')).toEqual({ opened: false })
  expect(await open('https://huggingface.co/yes')).toEqual({ opened: true })
  expect(opened).toEqual(['https://huggingface.co/yes'])
})

it.each(['http://a.example/yes', 'file:///yes', 'smb://a.example/yes', 'https://bank.example@a.example/yes'])(
  'refuses to open the link %s',
  (url) => expect(desktop().open(url)).rejects.toMatchObject({ code: 'forbidden' }),
)

it('asks about only one link at a time', async () => {
  const { opened, open } = desktop()
  await Promise.all([open('https://a.example/yes'), open('https://b.example/yes')])
  expect(opened).toEqual(['https://a.example/yes'])
})
