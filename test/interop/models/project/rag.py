"""A job that embeds, reranks and chats. It has no setting for the gateway."""

import json

import openai

client = openai.OpenAI()
query = "What is the capital of France?"
texts = ["Cats sleep for most of the day.", "Berlin is the capital of Germany.", "Paris is the capital of France."]
wanted, *vectors = [one.embedding for one in client.embeddings.create(model="embed", input=[query, *texts]).data]
similarity = {text: sum(a * b for a, b in zip(wanted, vector)) for text, vector in zip(texts, vectors)}
nearest = sorted(texts, key=lambda text: similarity[text])[1:]
[best] = client.post(
    "/rerank", cast_to=object, body={"model": "rerank", "query": query, "documents": nearest, "top_n": 1}
)["results"]
messages = [{"role": "user", "content": f"{best['document']['text']} {query}"}]
stream = client.chat.completions.create(model="chat", messages=messages, temperature=0, max_tokens=20, stream=True)
print(json.dumps({"nearest": nearest, "answer": "".join(chunk.choices[0].delta.content or "" for chunk in stream)}))
