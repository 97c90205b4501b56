/** The label of the curve under the pointer. Every chart and list of the page highlights it. */
export const highlight = $state<{ label: string | undefined }>({ label: undefined })
