import { nameOf, parentOf } from '../../../../contract/trees/path.ts'

const split = /^(train(ing)?|val(id(ation)?)?|eval(uation)?|test(ing)?|dev|metrics)$/i

/**
 * Returns the directory that stands for a scalar's run, and its key in that run. Directories are often named after the
 * time or the parameters, so they stay out of keys, except those that libraries create inside one run.
 * `directories` are all those that have event files.
 */
export function seriesOf(
  directory: string,
  tag: string,
  directories: ReadonlySet<string>,
): { run: string; key: string } {
  // add_scalars(TAG, {NAME: …}) writes to TAG_NAME in PyTorch, and to TAG/NAME in tensorboardX.
  for (const infix of [`/${tag.replaceAll('/', '_')}_`, `/${tag}/`]) {
    const at = directory.lastIndexOf(infix)
    if (at > 0 && directories.has(directory.slice(0, at)))
      return { run: directory.slice(0, at), key: `${tag}/${directory.slice(at + infix.length)}` }
  }
  const parent = parentOf(directory)
  const name = nameOf(directory)
  // add_hparams() writes to a directory that is named after the time.
  if (/^\d{10}\.\d+$/.test(name) && directories.has(parent)) return { run: parent, key: tag }
  if (split.test(name)) return { run: parent, key: tag.startsWith(`${name}/`) ? tag : `${name}/${tag}` }
  return { run: directory, key: tag }
}
