name: fit
environment: base
command: python fit.py
resources: cpu=0.5, memory=256Mi
secrets: [key, { name: key, env: KEY }]
