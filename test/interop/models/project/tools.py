"""A job that lets a model call a tool, with and without streaming."""

import json

import openai

client = openai.OpenAI()
request = {
    "model": "lora",
    "messages": [{"role": "user", "content": "Is it cold in Oslo?"}],
    "tools": [{"type": "function", "function": {"name": "weather"}}],
    "max_tokens": 60,
}
with client.chat.completions.stream(**request) as stream:
    replies = [stream.get_final_completion(), client.chat.completions.create(**request)]
calls = [call.function for reply in replies for call in reply.choices[0].message.tool_calls]
print(json.dumps([[call.name, json.loads(call.arguments)] for call in calls]))
