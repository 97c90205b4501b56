import { safeStorage } from 'electron'
import { keyringOf } from '../desktop/keyring.ts'

export const keyring = keyringOf(safeStorage)
