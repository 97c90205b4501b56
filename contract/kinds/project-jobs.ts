// These are apart from the project's schemas, which would slow down the console's first load.

/** The name of the project that gets a user's runs unless they choose another. It is created on first use. */
export const defaultProject = 'default'

/** Which of a user's jobs go with a share or an offer of a project. */
export const jobScopes = ['none', 'masked', 'all'] as const

/** Whether a user's jobs land in a project without their choice, so that sharing them needs an explicit option. */
export const isDefaultProject = ({ name, title }: { name: string; title?: string | undefined }): boolean =>
  name === defaultProject || title === defaultProject
