"""Runs the inputs of concurrent requests together."""

from __future__ import annotations

import collections
import itertools
import math
import queue
import threading
from concurrent.futures import Future
from typing import Callable, Sequence

# A request queues this many inputs at a time, so that a large one does not block the others.
SLICE = 128
MAX_BATCH_TOKENS = 8192

Item = collections.namedtuple("Item", "option tokens input result")


class Batcher:
    """Never waits for more requests: those that arrive during one batch form the next.

    `run(inputs, option)` returns one result for each input.
    """

    def __init__(self, run: Callable[[list, str], Sequence], has_gpu: bool) -> None:
        self.run, self.queue = run, queue.SimpleQueue()
        # Starting a batch takes about as long as this many tokens.
        self.batch_cost = 4096 if has_gpu else 32
        threading.Thread(target=self.work, daemon=True).start()

    def __call__(self, inputs: Sequence, tokens: Sequence[int], option: str = "") -> list:
        """Returns the results in the order of the inputs. Raises what `run` raises."""
        items = [Item(option, count, one, Future()) for one, count in zip(inputs, tokens)]
        by_length = sorted(items, key=lambda item: item.tokens)
        for start in range(0, len(items), SLICE):
            self.queue.put(by_length[start : start + SLICE])
            for item in by_length[start : start + SLICE]:
                item.result.result()
        return [item.result.result() for item in items]

    def work(self) -> None:
        waiting = []
        while True:
            while not waiting or not self.queue.empty():
                waiting += self.queue.get()
            batch = self.next_batch(waiting)
            try:
                results = self.run([item.input for item in batch], batch[0].option)
            except Exception as error:
                for item in batch:
                    item.result.set_exception(error)
            else:
                for item, result in zip(batch, results):
                    item.result.set_result(result)
            taken = {item.result for item in batch}
            waiting = [item for item in waiting if item.result not in taken]

    def next_batch(self, waiting: list[Item]) -> list[Item]:
        """Returns the oldest input, and those of similar length. Each is padded to the longest of its batch."""
        oldest = waiting[0]
        items = sorted((item for item in waiting if item.option == oldest.option), key=lambda item: item.tokens)
        sums = [0, *itertools.accumulate(item.tokens for item in items)]

        def waste_per_input(span):
            start, end = span
            if start < 0 or end > len(items):
                return math.inf
            padded = (end - start) * items[end - 1].tokens
            waste = self.batch_cost + padded - (sums[end] - sums[start])
            return waste / (end - start) if padded <= MAX_BATCH_TOKENS else math.inf

        start = items.index(oldest)
        end = start + 1
        while True:
            best = min((start, end), (start - 1, end), (start, end + 1), key=waste_per_input)
            if best == (start, end):
                return items[start:end]
            start, end = best
