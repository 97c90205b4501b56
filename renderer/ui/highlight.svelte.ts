export const highlight = $state({
  /** The label of the curve under the pointer. Every chart and list of the page highlights it. */
  label: undefined as string | undefined,
  /** Whether the page has a list that serves as the legend of all charts. */
  hasLegend: false,
})
