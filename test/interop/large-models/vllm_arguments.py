"""Passes each command in a JSON file through vLLM's parser, checks and configuration, and writes what vLLM made of them.

Usage: vllm_arguments.py COMMANDS RESULTS
"""

import json
import sys
from pathlib import Path

from transformers import AutoTokenizer
from vllm.config.lora import LoRAConfig
from vllm.config.parallel import ParallelConfig
from vllm.engine.arg_utils import AsyncEngineArgs
from vllm.entrypoints.cli.serve import ServeSubcommand
from vllm.entrypoints.common.cli_args import validate_api_server_args
from vllm.entrypoints.openai.chat_completion.protocol import ChatCompletionRequest
from vllm.lora.peft_helper import PEFTHelper
from vllm.model_executor.layers import vocab_parallel_embedding as vocabulary
from vllm.model_executor.models import registry
from vllm.multimodal.media.connector import MediaConnector
from vllm.parser.parser_manager import ParserManager
from vllm.tool_parsers import ToolParserManager
from vllm.utils.argparse_utils import FlexibleArgumentParser

# A process for each architecture keeps CUDA out of the server's process, and would take minutes here.
registry._run_in_subprocess = lambda inspect: inspect()
parser, serve = FlexibleArgumentParser(), ServeSubcommand()
serve.subparser_init(parser.add_subparsers(dest="subparser"))


def parse_sample(args, template, output):
    """Returns the reasoning and the answer that vLLM finds in a model's output, as a whole and as a stream."""
    tokenizer = AutoTokenizer.from_pretrained(Path(args.model).with_name("chat"))
    # OLMo writes its tags as ordinary text.
    if "olmo" not in args.model:
        tags = "<think> </think> <tool_call> </tool_call> [THINK] [/THINK] [TOOL_CALLS] [ARGS] <|channel> <channel|>"
        tokenizer.add_tokens(tags.split())
    kind = ParserManager.get_parser(args.tool_call_parser, args.reasoning_parser, True, tokenizer=tokenizer)
    messages, options = [{"role": "user", "content": "Hi"}], args.default_chat_template_kwargs or {}
    request = ChatCompletionRequest(messages=messages)
    prompt = tokenizer.apply_chat_template(messages, chat_template=template, add_generation_prompt=True, **options)[
        "input_ids"
    ]
    ids = tokenizer.encode(output)
    whole, stream = (kind(tokenizer, chat_template_kwargs=options) for _ in range(2))
    whole.set_prompt_token_ids(prompt)
    deltas = [
        stream.parse_delta(tokenizer.decode(one), [one], request, prompt, finished=at == len(ids))
        for at, one in enumerate(ids, 1)
    ]
    return {
        "whole": [text or "" for text in whole.parse(output, request, model_output_token_ids=ids)[:2]],
        "streamed": ["".join(getattr(one, key, "") or "" for one in deltas) for key in ("reasoning", "content")],
    }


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
    if (sample := Path(args.model, "sample.json")).exists():
        result.update(parse_sample(args, **json.loads(sample.read_text())))
        try:
            MediaConnector(allowed_media_domains=args.allowed_media_domains).fetch_image("http://127.0.0.1:1/a.png")
        except ValueError as error:
            result["url_error"] = str(error)
    if Path(args.model, "config.json").exists():
        config = AsyncEngineArgs.from_cli_args(args).create_model_config()
        result.update(runner=config.runner_type, context=config.max_model_len, architecture=config.architecture)
        tensor, stages = args.tensor_parallel_size, args.pipeline_parallel_size
        config.verify_with_parallel_config(ParallelConfig(tensor_parallel_size=tensor, pipeline_parallel_size=stages))
        vocabulary.vocab_range_from_global_vocab_size(vocabulary.pad_vocab_size(config.get_vocab_size()), 0, tensor)
        result.update(split=[tensor, stages], fraction=args.gpu_memory_utilization)
    return result


results = {}
for name, command in json.loads(Path(sys.argv[1]).read_text()).items():
    try:
        results[name] = check(command)
    except (Exception, SystemExit) as error:
        results[name] = {"error": repr(error)}
Path(sys.argv[2]).write_text(json.dumps(results))
