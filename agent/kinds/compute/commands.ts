/** Sets a user's default compute cluster. */
export type ComputeCommand = { type: 'compute.select'; name: string; for_user: string }
