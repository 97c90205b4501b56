#!/bin/bash
set -eo pipefail
export OMP_NUM_THREADS=1 MKL_NUM_THREADS=1
python -u "$@" 2>&1 | tee -a train.log
