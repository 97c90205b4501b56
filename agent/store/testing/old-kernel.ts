/** Makes close_range fail with ENOSYS (seccomp(2)), and then runs its arguments. The call is 436 on x64 and arm64. */
const program = `
import ctypes, os, struct, sys
rules = [(0x20, 0, 0, 0), (0x15, 0, 1, 436), (0x06, 0, 0, 0x50000 | 38), (0x06, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
prctl, word = ctypes.CDLL(None).prctl, ctypes.c_ulong
assert prctl(38, word(1), word(0), word(0), word(0)) == 0
assert prctl(22, word(2), struct.pack("HP", len(rules), ctypes.addressof(code))) == 0
os.execv(sys.argv[1], sys.argv[1:])`

/** Returns the arguments with which Python runs a command as on Linux before 5.11. */
export const onOldKernel = (...command: string[]): string[] => ['-c', program, ...command]
