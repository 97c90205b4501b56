name: statistics
channels: [conda-forge]
dependencies: [r-base=4.4, r-irkernel]
