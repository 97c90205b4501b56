"""Passes each command in a JSON file through vLLM's parser, checks and configuration, and writes what vLLM made of them.

Usage: vllm_arguments.py COMMANDS RESULTS
"""

import json
import sys
from pathlib import Path

from vllm.config.lora import LoRAConfig
from vllm.engine.arg_utils import AsyncEngineArgs
from vllm.entrypoints.cli.serve import ServeSubcommand
from vllm.entrypoints.common.cli_args import validate_api_server_args
from vllm.lora.peft_helper import PEFTHelper
from vllm.model_executor.models import registry
from vllm.tool_parsers import ToolParserManager
from vllm.utils.argparse_utils import FlexibleArgumentParser

# A process for each architecture keeps CUDA out of the server's process, and would take minutes here.
registry._run_in_subprocess = lambda inspect: inspect()
parser, serve = FlexibleArgumentParser(), ServeSubcommand()
serve.subparser_init(parser.add_subparsers(dest="subparser"))


def check(command):
    args = parser.parse_args(command[1:])
    args.model = args.model_tag
    serve.validate(args)
    validate_api_server_args(args)
    result: dict = {"names": args.served_model_name, "remote_code": args.trust_remote_code, "parser": None}
    if args.enable_auto_tool_choice and ToolParserManager.get_tool_parser(args.tool_call_parser):
        result["parser"] = args.tool_call_parser
    for adapter in args.lora_modules or []:
        PEFTHelper.from_local_dir(adapter.path, None).validate_legal(LoRAConfig(max_lora_rank=args.max_lora_rank))
        result.setdefault("adapters", []).append(adapter.name)
    if Path(args.model, "config.json").exists():
        config = AsyncEngineArgs.from_cli_args(args).create_model_config()
        result.update(runner=config.runner_type, context=config.max_model_len, architecture=config.architecture)
    return result


results = {}
for name, command in json.loads(Path(sys.argv[1]).read_text()).items():
    try:
        results[name] = check(command)
    except (Exception, SystemExit) as error:
        results[name] = {"error": repr(error)}
Path(sys.argv[2]).write_text(json.dumps(results))
