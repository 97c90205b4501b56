"""Runs the inputs of concurrent requests together."""
import collections, queue, threading
from concurrent.futures import Future

# A request queues this many inputs at a time, so that a large one does not block the others.
SLICE = 128
MAX_BATCH_TOKENS = 8192

Item = collections.namedtuple("Item", "option tokens input result")


class Batcher:
    """Never waits for more requests: those that arrive during one batch form the next.

    `run(inputs, option)` returns one result for each input.
    """

    def __init__(self, run, has_gpu):
        self.run, self.queue = run, queue.SimpleQueue()
        # Another batch costs about as much as this many tokens of padding.
        self.max_padding = 4096 if has_gpu else 48
        threading.Thread(target=self.work, daemon=True).start()

    def __call__(self, inputs, tokens, option=""):
        """Returns the results in the order of the inputs. Raises what `run` raises."""
        items = [Item(option, count, one, Future()) for one, count in zip(inputs, tokens)]
        by_length = sorted(items, key=lambda item: item.tokens)
        for start in range(0, len(items), SLICE):
            self.queue.put(by_length[start : start + SLICE])
            for item in by_length[start : start + SLICE]:
                item.result.result()
        return [item.result.result() for item in items]

    def work(self):
        while True:
            items = self.queue.get()
            while not self.queue.empty():
                items += self.queue.get()
            for batch in self.batches(items):
                try:
                    results = self.run([item.input for item in batch], batch[0].option)
                except Exception as error:
                    for item in batch:
                        item.result.set_exception(error)
                else:
                    for item, result in zip(batch, results):
                        item.result.set_result(result)

    def batches(self, items):
        """Groups inputs of similar length, because each is padded to the longest of its batch."""
        batch, tokens = [], 0
        for item in sorted(items, key=lambda item: item[:2]):
            padded = len(batch) * item.tokens
            is_full = padded - tokens > self.max_padding or padded + item.tokens > MAX_BATCH_TOKENS
            if batch and (is_full or item.option != batch[0].option):
                yield batch
                batch, tokens = [], 0
            batch.append(item)
            tokens += item.tokens
        yield batch
