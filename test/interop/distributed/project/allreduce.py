import socket

import numpy as np
from mpi4py import MPI

world = MPI.COMM_WORLD
total = np.zeros(100_000)
world.Allreduce(np.full(100_000, world.rank + 1.0), total)
print(f"rank {world.rank} of {world.size} on {socket.gethostname()}: sum {total[-1]:.0f}\n", end="")
