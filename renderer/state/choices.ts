/** The appearance options, each with its default first. Style sheets read them from `data-NAME` attributes. */
export const choices = {
  theme: ['system', 'light', 'dark', 'contrast'],
  density: ['comfortable', 'compact'],
  motion: ['system', 'reduced'],
} as const
export type Choices = { readonly [K in keyof typeof choices]: (typeof choices)[K][number] }
