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

/**
 * A Python program that prints "up", and on SIGTERM takes two seconds to write a checkpoint and print "saved". It fails
 * if it is signalled twice, if its worker has died, or if its output is closed.
 */
export const trainer = `import os, signal, sys, time
worker = os.fork()
if not worker:
    time.sleep(600)
    os._exit(0)
signals = []
signal.signal(signal.SIGTERM, lambda *_: signals.append(1))
if 'handles-all' in sys.argv:
    for number in signal.SIGINT, signal.SIGQUIT:
        signal.signal(number, print)
os.write(1, b'up\\n')
while not signals:
    time.sleep(0.05)
time.sleep(2)
assert len(signals) == 1, 'signalled twice'
assert os.waitpid(worker, os.WNOHANG) == (0, 0), 'the worker has died'
os.write(1, b'saved\\n')
open('checkpoint', 'w').close()
os.kill(worker, signal.SIGKILL)
`
