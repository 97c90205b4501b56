#!/bin/bash
"$@" 2>&1 | tee train.log
touch next.ckpt
