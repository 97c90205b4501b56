"""Prints the server and the key that a client gets for each way in which a script names its own."""

import json
import os
import pathlib

import dotenv
import openai
from langchain_openai import ChatOpenAI

KEY = "sk-" + "own" * 16
found = {}


def note(way, client):
    url = str(client.base_url)
    key = client.api_key or client._api_key_provider()
    found[way] = ["cluster" if "/gateway/" in url else client.base_url.host, "own" if key == KEY else key[:6]]


def with_variable(name, value, create):
    before, os.environ[name] = os.environ[name], value
    note(name + " " + create.__name__, create())
    os.environ[name] = before


def langchain():
    return ChatOpenAI().root_client


note("api_key", openai.OpenAI(api_key=KEY))
note("async api_key", openai.AsyncOpenAI(api_key=KEY))
note("base_url", openai.OpenAI(base_url="https://own.example/v1"))
note("placeholder", openai.OpenAI(api_key="EMPTY"))
note("LangChain api_key", ChatOpenAI(api_key=KEY).root_client)
with_variable("OPENAI_API_KEY", KEY, openai.OpenAI)
with_variable("OPENAI_BASE_URL", "https://own.example/v1", openai.OpenAI)
with_variable("OPENAI_BASE_URL", "https://own.example/v1", langchain)
openai.api_key = KEY
note("module", openai.models._client)
pathlib.Path("/tmp/other.env").write_text("OTHER=1")
dotenv.load_dotenv("/tmp/other.env")
found["unrelated .env"] = openai.OpenAI().models.list().data[0].owned_by
pathlib.Path("/tmp/own.env").write_text("OPENAI_API_KEY=" + KEY)
dotenv.load_dotenv("/tmp/own.env")
note(".env", openai.OpenAI())
print("found", json.dumps(found))
