# A base image for NVIDIA GPUs, with the CUDA compiler. It has only system packages: the cluster adds Python packages,
# JupyterLab and submarine-bootstrap.sh when a task starts.
ARG BASE=nvidia/cuda:12.6.3-cudnn-devel-ubuntu24.04
FROM $BASE
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends \
      build-essential ca-certificates curl git less procps python-is-python3 python3-dev python3-pip \
 && rm -rf /var/lib/apt/lists/*
ENV LANG=C.UTF-8
