/** The PyPI package of each common module that has another name. */
export const pythonPackages: ReadonlyMap<string, string> = new Map(
  Object.entries({
    absl: 'absl-py',
    attr: 'attrs',
    Bio: 'biopython',
    bs4: 'beautifulsoup4',
    Crypto: 'pycryptodome',
    cv2: 'opencv-python-headless',
    dateutil: 'python-dateutil',
    distutils: 'setuptools',
    docx: 'python-docx',
    dotenv: 'python-dotenv',
    faiss: 'faiss-cpu',
    ffmpeg: 'ffmpeg-python',
    fitz: 'pymupdf',
    gin: 'gin-config',
    git: 'gitpython',
    'google.protobuf': 'protobuf',
    grpc: 'grpcio',
    haiku: 'dm-haiku',
    hydra: 'hydra-core',
    imblearn: 'imbalanced-learn',
    jwt: 'pyjwt',
    llama_cpp: 'llama-cpp-python',
    mpl_toolkits: 'matplotlib',
    open_clip: 'open-clip-torch',
    OpenGL: 'pyopengl',
    OpenSSL: 'pyopenssl',
    ot: 'pot',
    PIL: 'pillow',
    pkg_resources: "'setuptools<81'",
    psycopg2: 'psycopg2-binary',
    pylab: 'matplotlib',
    pynvml: 'nvidia-ml-py',
    pywt: 'pywavelets',
    ruamel: 'ruamel.yaml',
    serial: 'pyserial',
    skimage: 'scikit-image',
    sklearn: 'scikit-learn',
    skopt: 'scikit-optimize',
    tree: 'dm-tree',
    umap: 'umap-learn',
    whisper: 'openai-whisper',
    yaml: 'pyyaml',
    zmq: 'pyzmq',
  }),
)

/** Parts of Python itself, namespaces, and projects whose name on PyPI belongs to something else. */
export const notOnPypi =
  /^(?:_.*|imp|cgi|asyncore|tkinter|tomllib|cPickle|urllib2|google|azure|apex|clip|detectron2|ldm)$/

/** Names that projects give to their own modules. A public package of such a name is a stranger's code. */
export const ownModules =
  /^(?:src|libs?|utils?|models?|data|dataset|configs?|core|common|tools|scripts|train|main|app|env)$/

/** The Debian and Ubuntu package of each library that common wheels load. */
export const aptPackages: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'libGL.so.1': 'libgl1',
    'libEGL.so.1': 'libegl1',
    'libGLU.so.1': 'libglu1-mesa',
    'libOpenGL.so.0': 'libopengl0',
    'libglib-2.0.so.0': 'libglib2.0-0',
    'libgthread-2.0.so.0': 'libglib2.0-0',
    'libSM.so.6': 'libsm6',
    'libICE.so.6': 'libice6',
    'libX11.so.6': 'libx11-6',
    'libXext.so.6': 'libxext6',
    'libXrender.so.1': 'libxrender1',
    'libxcb.so.1': 'libxcb1',
    'libgomp.so.1': 'libgomp1',
    'libsndfile.so': 'libsndfile1',
    'libsndfile.so.1': 'libsndfile1',
    'libmpi.so': 'libopenmpi-dev',
    'libmpi.so.40': 'libopenmpi-dev',
    'libnuma.so.1': 'libnuma1',
    'libibverbs.so.1': 'libibverbs1',
    'libpq.so.5': 'libpq5',
    'libexpat.so.1': 'libexpat1',
    'libcairo.so.2': 'libcairo2',
    'libvulkan.so.1': 'libvulkan1',
    'libopenblas.so.0': 'libopenblas0',
  }),
)

/** These libraries come with the GPU driver, with wheels or with Python, so apt is the wrong fix. */
export const notFromApt = /^lib(?:cu(?!rl|ps)|nv|nccl|npp|torch|c10|python|mkl|tensorflow)/
