/** A program that takes a second to save a checkpoint on SIGTERM, and scripts that run it. */
export const saver = {
  env: {
    SAVER: `import signal, sys, time
def save(*_):
    time.sleep(1)
    print('saved', flush=True)
    sys.exit(0)
signal.signal(signal.SIGTERM, save)
print('up', flush=True)
time.sleep(600)`,
  },
  scripts: ['python3 -c "$SAVER"', 'cd . && python3 -c "$SAVER"; echo next', 'python3 -c "$SAVER" & wait'],
}
