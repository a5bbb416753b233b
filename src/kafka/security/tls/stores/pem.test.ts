/** Keys in ciphers that Node's OpenSSL lacks. OpenSSL 3.0 encrypted them, with its legacy provider. */
import { expect, test } from 'vitest'
import { readPem } from './pem.ts'

const PLAIN = 'MC4CAQAwBQYDK2VwBCIEIFQIby8GTsLz5okeU2U3XD6lfkMwG0m65VS6Yb4/sev3'

const pkcs8 = (base64: string): string =>
  `-----BEGIN ENCRYPTED PRIVATE KEY-----${base64}-----END ENCRYPTED PRIVATE KEY-----`
const open = (pem: string, password = 'canary') => readPem(pem).keys[0]?.(password)

test.each([
  [
    '-v1 PBE-MD5-DES',
    'MFcwGwYJKoZIhvcNAQUDMA4ECOEhzIDSeHbRAgIIAAQ4TtHiUNYThDU38dR1HT1waiCW6wYOO/F2sHVf03ksiKJiI5xzzBX0e1z5xUEgmNR/vnI8x3n6M5k=',
  ],
  [
    '-v1 PBE-SHA1-DES',
    'MFcwGwYJKoZIhvcNAQUKMA4ECP3fSQd3bggpAgIIAAQ4WgvBffw1Y5NY5l5jVMad+g8+SNCWEORUw6eUSYug+gHo/O2IzJmalQA3HdPh/6iRKxnup+ZXCzk=',
  ],
  [
    '-v1 PBE-MD5-RC2-64',
    'MFcwGwYJKoZIhvcNAQUGMA4ECCyl1XoAzTNcAgIIAAQ4bPxTM35HTNCuxcy1Al6n7kkhwlDr7pyAWMlC4jeTvFfBJkAbrGIfJXQqEG25sRQV1dRpgDhjzR8=',
  ],
  [
    '-v1 PBE-SHA1-RC2-64',
    'MFcwGwYJKoZIhvcNAQULMA4ECNJbhVRGbCCiAgIIAAQ4EQWNMLNiBlETALjzDzHNYhonEI0DOcxf8AhvF470hHmqVEO45SIeFFe+qELGG6nxyKJ+1sZMv0M=',
  ],
  [
    '-v1 PBE-SHA1-RC2-40',
    'MFgwHAYKKoZIhvcNAQwBBjAOBAi233GL8pF1tAICCAAEOFiwurVN3sW7mKKmGx4xQliPiNO8ZTpvm6fnONRcyqTUOO1CsX2ok1UAvQO4AD3ixnu+IpT9XY4Z',
  ],
  [
    '-v1 PBE-SHA1-RC2-128',
    'MFgwHAYKKoZIhvcNAQwBBTAOBAiC99WeqMMiWQICCAAEOBDZDbzaJzMKcL+JlhurZ9f/qthOtJweEeMZnA1TGSFcGV62//LQZX41iGoyPNCQdtwUu0toz6Xk',
  ],
  [
    '-v1 PBE-SHA1-RC4-40',
    'MFAwHAYKKoZIhvcNAQwBAjAOBAhcv51iP3DeOQICCAAEMO2r6pVi41hT28/aDKOLQHR/898sXtpYHHj1/NgyLGIWImTzQw0ga5oXGd/Ul9YRqw==',
  ],
  [
    '-v1 PBE-SHA1-RC4-128',
    'MFAwHAYKKoZIhvcNAQwBATAOBAjfeDNQEticSAICCAAEMJsiZaqS0yrZAbS7dnJeLe0NqGsGjVTv4qcpiPeYLhRphhoH160lfgnV9YTzmmy5WA==',
  ],
  [
    '-v2 des',
    'MIGHMEsGCSqGSIb3DQEFDTA+MCkGCSqGSIb3DQEFDDAcBAjWKWq0dp2j8AICCAAwDAYIKoZIhvcNAgkFADARBgUrDgMCBwQIpNxmGODKqZAEOBSbZFn6PiZL0xtJhwEQZeQwhPQX0s2j/2glnt+FUz/biYlaV/k5hJLU/iCpMyu0ztqDC3SFSLzj',
  ],
])('reads a key from `openssl pkcs8 -topk8 %s`', (_flags, base64) => {
  expect(open(pkcs8(base64))?.export({ format: 'der', type: 'pkcs8' }).toString('base64')).toBe(
    PLAIN,
  )
  expect(() => open(pkcs8(base64), 'wrong')).toThrow()
})

test('reads a key from `openssl ec -des`', () => {
  const pem = `-----BEGIN EC PRIVATE KEY-----
Proc-Type: 4,ENCRYPTED
DEK-Info: DES-CBC,A50D2CAB7A4DE95C

2hmskVic8Sic4dqObatgYEE1n6FNoB0Q7v3Se+Ehta71Bup7TUWyvUNflXAk3guW
J3cBctbDMn72svOp4eQZ7niCrgcs5IM9oC/jms7nKusj+tl4bcPjPTZHrgMQhxNl
8cNUldbLMFlSS4d/cn/JVUXry4IwQqSwxkHQvdHLd9M=
-----END EC PRIVATE KEY-----`
  expect(open(pem)?.asymmetricKeyType).toBe('ec')
  expect(() => open(pem, 'wrong')).toThrow()
})

test('names the way out for another cipher, and does not blame the password', () => {
  const blowfish = pkcs8(
    'MIGLME8GCSqGSIb3DQEFDTBCMCkGCSqGSIb3DQEFDDAcBAirlSF+sxfJgwICCAAwDAYIKoZIhvcNAgkFADAVBgkrBgEEAZdVAQIECGagWHhm8H96BDhXu5xHSrYX1WhkQkofWQbn5H6ERXcLmAIl9cmopmrzfGp8WLc8Zx3gxC5OLKUlEqLyoTQD3vI+Og==',
  )
  const traditional = `-----BEGIN EC PRIVATE KEY-----
Proc-Type: 4,ENCRYPTED
DEK-Info: BF-CBC,A76AE41FEB0CEFB0

0qekxaOaNMIbcUlU718uZGgtaF/s/oPwyUqnCBFu/Xb0A+oXrOznFtsv32DW7FZK
dit3fyJSBpi10QOUaOuamORKQN07dH02BETd79hRFEp2O4al3oqDG+p6+6RbrTw3
dHUJxIfMTapMNWSzlk5uvH0EtMsqbcsQEM4aDsX1Mk0=
-----END EC PRIVATE KEY-----`
  for (const pem of [blowfish, traditional])
    expect(() => open(pem)).toThrow(/not supported.*openssl/)
})
