import { z } from 'zod'
import { line, text } from '../grammar/text.ts'
import { ImageName } from './images.ts'

/** apt-get would remove a package whose name ends in "-", and would read a path as a local file. */
export const AptPackages = z
  .array(
    line(200).regex(
      /^[a-z0-9][a-z0-9+.-]+(:[a-z0-9]+)?(=[\w.+:~*-]+)?(?<!-)$/,
      'expected one Debian or Ubuntu package, such as libgl1 or git=1:2.39*',
    ),
  )
  .max(100)
  .describe('System packages to add to the image with apt-get.')

/** The options of `docker build` that a cluster build has. */
export const DockerfileBuild = z.strictObject({
  name: ImageName.describe('Name of the image. Members must use their own or their team’s prefix.'),
  dockerfile: text(65_536).describe('Content of the Dockerfile.'),
  build_args: z
    .record(line(256).regex(/^[A-Za-z_]\w*$/, 'expected a variable name'), text(4096))
    .refine((all) => JSON.stringify(all).length <= 16_384, 'expected at most 16 KiB')
    .optional()
    .describe('Values for ARG instructions. The image’s history shows them.'),
  target: line(200).min(1).optional().describe('Stage to build. Default: the last one.'),
  no_cache: z.boolean().optional().describe('Do not reuse the steps of your earlier builds.'),
  public: z
    .boolean()
    .optional()
    .describe('Let all users run the image. Default: only the user or team of its prefix, if it has one.'),
})
export type DockerfileBuild = z.output<typeof DockerfileBuild>

/** The definition of the image that a build produces. Packages are added to the image of the build's role. */
export const ImageRecipe = z.union([z.strictObject({ apt: AptPackages }), DockerfileBuild])
export type ImageRecipe = z.output<typeof ImageRecipe>

export const ImagePush = z.strictObject({
  image: line(512).min(1).describe('Name or digest of an imported or built image.'),
  to: ImageName.describe('Name in a configured registry, such as registry.lab:5000/ana/tool:v1.'),
})
export type ImagePush = z.output<typeof ImagePush>
