/**
 * The other projects' programs that each suite runs, for docs/compatibility.md. A program has a version here if the
 * tests pin one, and test/unit/slow-suites.test.ts fails when no test has that version any more.
 */
export const programs: Readonly<Record<string, string>> = {
  // Hosts and containers.
  system: "Docker of Debian's testing release, Chromium",
  'oldest-docker': 'Docker 20.10',
  'gpu-stack': 'NVIDIA Container Toolkit 1.20.2, over a stand-in driver',
  'image-builds': "Docker's builder, docker-registry, apt",
  vm: 'Debian 13 with systemd, in QEMU',
  kubernetes: "Kubernetes 1.34.3, Kubeflow's training operator 1.9.3, kube-router 2.1.0",
  yarn: 'Hadoop 3.4.2',

  // Training and tracking.
  training: 'PyTorch 2.14.1 on CPUs',
  distributed: 'DeepSpeed 0.20.4, Accelerate 1.16.0, TensorFlow 2.19.1, Open MPI 4.1.6 and 5.0.11',
  sweeps: 'Optuna',
  tracking: 'MLflow 2.22.5 and 3.19.0, TensorBoard 2.21.0, Lightning 2.6.6, Transformers 5.27.1',
  paper: 'wandb 0.32.0, MLflow 3.19.0, pandas 2.2.3',
  wandb: 'wandb 0.13.11, 0.16.6, 0.19.1 and 0.32.0',

  // Packages and notebooks.
  projects: 'uv, pip 26.3.1, Poetry 2.5.3, micromamba',
  mirror: 'uv 0.5.31 and 0.14.1, pip 21.3.1, huggingface_hub 0.23.5 and 2.9.0, datasets 2.19.2 and 5.2.0',
  environments: 'OpenSSH, rsync',
  notebooks: 'JupyterLab 4.6, code-server 4.114, Gradio 6.34.0, Streamlit 1.69.0',

  // Serving.
  serving: 'llama.cpp 9222, ONNX Runtime 1.32.0, scikit-learn 1.10.0, openai 3.79.0, tritonclient 2.75.0',
  models: 'Transformers 5.27.1, sentence-transformers 6.3.0, timm, PEFT',
  'large-models': "vLLM's argument parser",

  // The site's services.
  storage: 'git, PostgreSQL, HDFS, SeaweedFS 4.18 for S3, Azurite 3.35.0 for Azure, PySpark 4.1.2',
  nfs: 'NFS-Ganesha',
  ldap: 'OpenLDAP',
  kerberos: 'MIT Kerberos',
  prometheus: 'Prometheus',
  proxy: 'nginx',

  // Clients.
  electron: 'Electron 41.1.0',
  install: 'PowerShell 7 on Linux',
  platforms: 'Wine 10 with Node.js 26.15.0, qemu-user for arm64',
  'submarine-v1': 'apache-submarine 0.8.0',
}
