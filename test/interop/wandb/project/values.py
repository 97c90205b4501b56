"""Values that change if they are rounded or passed through strict JSON. ../site.ts has the same."""

import sys

SPECIAL = [float("nan"), float("inf"), -float("inf"), 5e-324, sys.float_info.max, 2**53 - 1, 0.1 + 0.2]


def values_at(step):
    return {"train/loss": 1 / (step + 3), "special": SPECIAL[step % len(SPECIAL)]}
