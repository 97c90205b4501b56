"""Usage: chat_load.py URL KEY MODEL. Prints the tokens per second that 1 and 16 clients get, as the median of 3 rounds."""

import json
import ssl
import statistics
import sys
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

url, key, model = sys.argv[1:]
context = ssl._create_unverified_context()


def ask(client):
    messages = [{"role": "user", "content": f"w{client} w2 w3"}]
    body = json.dumps({"model": model, "messages": messages, "max_tokens": 64, "temperature": 0}).encode()
    headers = {"content-type": "application/json", "authorization": f"Bearer {key}"}
    request = urllib.request.Request(f"{url}/v1/chat/completions", body, headers)
    return json.load(urllib.request.urlopen(request, timeout=120, context=context))["usage"]["completion_tokens"]


def rate(clients):
    start = time.time()
    return sum(ThreadPoolExecutor(clients).map(ask, range(clients))) / (time.time() - start)


rate(16)
for clients in (1, 16):
    print(f"clients={clients} {statistics.median(rate(clients) for _ in range(3)):.0f}", flush=True)
