import { expect, it } from 'vitest'
import { addressesOf } from './listen-address.ts'

it('the agent listens on its advertised port unless --bind sets another', () => {
  const advertise = 'gpu-1:17460'
  expect(addressesOf({ advertise })).toEqual({ advertise, host: '0.0.0.0', port: 17460, gatewayPort: 17461 })
  expect(addressesOf({ advertise, bind: '0.0.0.0:7460' }).port).toBe(7460)
})
