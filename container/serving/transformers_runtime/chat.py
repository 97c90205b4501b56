"""Chat, completions and Responses, with the engine and the handlers of `transformers serve`.

Its own application also lets a caller load and unload models, so this module has the routes.
"""

from __future__ import annotations

import json
from argparse import Namespace
from typing import Any, AsyncGenerator, Callable, Sequence

import transformers

from model_server import MAX_BODY, Refusal

from .model import Model

try:
    import fastapi
    import openai  # noqa: F401
    import uvicorn
    from transformers.cli.serving import chat_completion, completion, model_manager, response, utils

    _required = model_manager.ModelLoader, utils.CancelOnDisconnect
except (ImportError, AttributeError):
    raise Refusal("Language models need the server of Transformers 5.27. Add --with 'transformers[serving]==5.27.1'.")

from . import batching, checks
from .chat_requests import check_content, check_fields
from .http_server import error_body, exit_if_gpu_failed, model_list
from .reasoning import reasoning_template

# The engine's process has no setting for its runner. It imports this module with its copy of the loader.
model_manager.GenerateRunner = batching.Runner


class Loader(model_manager.ModelLoader):
    """Adds adapters and remote code. The engine's process gets a copy."""

    def __init__(self, model: Model) -> None:
        super().__init__(**model.trust)
        self.model = model

    def load_processor(self, model_id: str) -> Any:
        self.model.check_tokenizer()
        processor = super().load_processor(model_id)
        tokenizer, template = getattr(processor, "tokenizer", processor), str(processor.chat_template)
        # Many families and fine-tunes write tool calls as Qwen 2 does, but the library goes by the architecture.
        is_like_qwen = "<|im_start|>" in template and "<tool_call>" in template and "<function=" not in template
        known = utils.get_response_template(processor, self.model.config())
        # A model that was distilled from another family has Qwen's architecture, but not its prompts.
        is_foreign = known and "<|im_start|>" in str(known.get("start_anchor")) and "<|im_start|>" not in template
        if is_like_qwen and not known:
            tokenizer.response_template = utils.get_response_template(None, transformers.Qwen2Config())
        elif (is_foreign or not known) and isinstance(processor.chat_template, str):
            tokenizer.response_template = reasoning_template(tokenizer, template, self.model.config())
        return processor

    def _load_model(self, model_id, **_):
        self.model.limit_memory()
        has_images = not isinstance(self.load_processor(model_id), transformers.PreTrainedTokenizerBase)
        return self.model.load(*(["ForImageTextToText", "ForMultimodalLM"] if has_images else []), "ForCausalLM")


# HANDLERS adds the real base class.
_Handler: Any = object


class Limits(_Handler):
    """Extends a handler of the library. An instance handles one request."""

    stop: Sequence[str] = ()
    held = ""

    def render_messages(self, engine: Any, messages: list[dict], body: dict) -> Any:
        takes_images = engine.modality != utils.Modality.LLM
        check_content(messages, body.get("tools"), takes_images, self.generation_state.max_model_len)
        if not engine.processor.chat_template:
            raise Refusal("This model has no chat template. Use POST /v1/completions.")
        fields = (utils.get_response_template(engine.processor, engine.model_config) or {}).get("fields", {})
        if body.get("tools") and "tool_calls" not in fields:
            raise Refusal("Transformers cannot read the tool calls of this model. Send no tools, or use another model.")
        return super().render_messages(engine, messages, body)

    def _build_generation_kwargs(self, body, config):
        # A checkpoint of Trainer has the cache turned off.
        self.generation = {**super()._build_generation_kwargs(body, config), "use_cache": True}
        # The library ignores the temperature unless the model samples by default.
        if body.get("temperature"):
            self.generation["do_sample"] = True
        self.stop = body.get("stop") or ()
        return self.generation

    def _check_prompt_length(self, engine, inputs):
        length, context = utils.prompt_length(inputs), self.generation_state.max_model_len
        if not 0 < length < context:
            raise Refusal(f"The prompt has {length} tokens, but it must have 1 to {context - 1}. Shorten it.")
        self.generation["max_new_tokens"] = min(self.generation["max_new_tokens"], context - length)

    def before_stop(self, text: str) -> str:
        """The library includes the stop string in the answer, and OpenAI does not."""
        return text[: min((text.find(one) for one in self.stop if one in text), default=len(text))]

    async def read_queue_outputs(self, queue: Any) -> list:
        """Holds back the end of a streamed text for as long as it may be the start of a stop string."""
        outputs = []
        for item in await super().read_queue_outputs(queue):
            if self.stop and type(item) is str:
                self.held += item
                kept = self.before_stop(self.held)
                end = len(kept) if kept != self.held else max(0, len(kept) - max(map(len, self.stop)) + 1)
                item, self.held = self.held[:end], self.held[end:]
            elif item is None and self.before_stop(self.held):
                outputs.append(self.before_stop(self.held))
            outputs += [] if item == "" else [item]
        return outputs


HANDLERS = {
    "/v1/chat/completions": type("Chat", (Limits, chat_completion.ChatCompletionHandler), {}),
    "/v1/completions": type("Completion", (Limits, completion.CompletionHandler), {}),
    "/v1/responses": type("Responses", (Limits, response.ResponseHandler), {}),
}


async def generate(manager: model_manager.ModelManager, request: fastapi.Request) -> Any:
    data = bytearray()
    async for chunk in request.stream():
        data += chunk
        if len(data) > MAX_BODY:
            raise Refusal(f"The request body is larger than {MAX_BODY >> 20} MiB.", 413)
    path, state = request.url.path, manager.generation_state
    body = check_fields(checks.parse_json(data), state.max_model_len)
    handler = HANDLERS[path](manager, state)
    if path == "/v1/responses":
        return await handler.handle_request(body, request.state.request_id)
    reply = await handler.handle_request({**body, "stream_options": {"include_usage": True}}, request.state.request_id)
    if body.get("stream"):
        reply.body_iterator = with_end(reply.body_iterator, (body.get("stream_options") or {}).get("include_usage"))
        return reply
    answer = json.loads(reply.body)
    [choice] = answer["choices"]
    holder, key = (choice["message"], "content") if "message" in choice else (choice, "text")
    holder[key] = handler.before_stop(holder.get(key, ""))
    return answer


async def with_end(events: AsyncGenerator[str, None], wants_usage: bool | None) -> AsyncGenerator[str, None]:
    """The gateway always needs the usage. Clients that did not ask for it get it as a comment, which they ignore."""
    try:
        async for event in events:
            yield f": {event}" if not wants_usage and '"choices":[]' in event else event
        yield "data: [DONE]\n\n"
    finally:
        await events.aclose()


def create_app(manager: model_manager.ModelManager, name: str) -> fastapi.FastAPI:
    app = fastapi.FastAPI(openapi_url=None)
    app.add_middleware(utils.RequestIdMiddleware)
    app.add_middleware(utils.CancelOnDisconnect)

    def failure(status, message):
        return fastapi.responses.JSONResponse(error_body("", status, str(message)[:500]), status)

    async def handle(request: fastapi.Request):
        try:
            return await generate(manager, request)
        except Refusal as error:
            return failure(error.status, error)
        except fastapi.HTTPException as error:
            return failure(400, error.detail)
        except RuntimeError as error:
            exit_if_gpu_failed(error)
            return failure(500, f"The model failed on this input. {error}")
        except Exception as error:
            # The handlers and the chat template raise all kinds of errors for a malformed request.
            return failure(400, f"Invalid request: {'missing field ' if isinstance(error, KeyError) else ''}{error}")

    for path in HANDLERS:
        app.post(path)(handle)
    app.get("/health")(lambda: failure(503, "The model's process has ended.") if manager.is_dead else {"status": "ok"})
    app.get("/v1/models")(lambda: model_list(name))
    app.exception_handler(404)(lambda *_: failure(404, f"This model serves only POST {', '.join(HANDLERS)}."))
    return app


def chat_server(model: Model, options: Namespace) -> Callable[[], None]:
    """Loads the model in the engine's process, and returns a function that serves it."""
    own = getattr(model.config().get_text_config(), "max_position_embeddings", None)
    state = utils.GenerationState(max_model_len=min(filter(None, (options.context, own)), default=4096))
    try:
        manager = model_manager.ModelManager(Loader(model), state, force_model=model.path)
    except RuntimeError as error:
        # Errors of the engine's process arrive as text.
        kind, _, message = str(error).partition(": ")
        raise {"Refusal": Refusal, "ImportError": ImportError}.get(kind, RuntimeError)(message or kind)
    manager.get_engine(None).model_id = options.name

    async def stop_without_engine():
        server.should_exit |= manager.is_dead

    settings = {"log_level": "warning", "timeout_keep_alive": 120, "timeout_notify": 1}
    settings.update(host=options.host, port=options.port, callback_notify=stop_without_engine)
    server = uvicorn.Server(uvicorn.Config(create_app(manager, options.name), **settings))

    def run():
        server.run()
        if manager.is_dead:
            raise SystemExit("Error: The model's process has ended, probably out of memory (OOM). Raise --memory.")

    return run
