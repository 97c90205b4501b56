"""Runs programs that work in plain Python, each in a process of its own, and lists those that fail."""

import subprocess
import sys
import tempfile

PROGRAMS = {
    "empty environment": "os.environ.clear(); import ssl, wandb, dotenv",
    "environment emptied later": """
        import wandb
        os.environ.clear()
        wandb.setup(wandb.Settings(mode="disabled", base_url="http://own.example"))
    """,
    "pickle": """
        import mlflow, openai, pickle, ssl, wandb
        functions = wandb.init, wandb.login, wandb.setup, wandb.sdk.wandb_init.init, mlflow.set_tracking_uri
        for one in *functions, mlflow.set_registry_uri, openai.OpenAI.__init__, ssl.SSLContext.wrap_socket:
            assert pickle.loads(pickle.dumps(one)) is one
    """,
    "pickled loader": "import dotenv, pickle; pickle.dumps(dotenv.__spec__)",
    "reload": "import dotenv, importlib; importlib.reload(dotenv).load_dotenv('missing')",
    "own module of the same name": "open('wandb.py', 'w').write('teardown = 1'); import wandb",
    "closed stderr": """
        import dotenv
        open(".env", "w").write("OPENAI_API_KEY=own")
        sys.stderr.close()
        dotenv.load_dotenv(".env")
        assert os.environ["OPENAI_API_KEY"] == "own"
    """,
    "wrapped finders": """
        import types
        sys.meta_path[:] = [types.SimpleNamespace(find_spec=one.find_spec) for one in sys.meta_path]
        import dotenv
    """,
    "missing CA": """
        os.environ["SUBMARINE_CA"] = "/missing"
        import ssl
        ssl.create_default_context().wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), server_hostname="agent")
    """,
}


def fails(program):
    return subprocess.call([sys.executable, "-c", "import os, sys\nif True:\n " + program], cwd=tempfile.mkdtemp())


print("failed:", [name for name, program in PROGRAMS.items() if fails(program)])
