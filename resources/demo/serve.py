"""Serves the model that train.py saved: python3 serve.py MODEL HOST PORT. Needs only the standard library."""

import json
import math
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

model = json.loads(Path(sys.argv[1]).read_text())


def layer(rows, values):
    return [row[-1] + sum(w * v for w, v in zip(row, values)) for row in rows]


def predict(row):
    x = [(row[i] - mean) / model["deviation"][i] for i, mean in enumerate(model["mean"])]
    scores = layer(model["second"], [math.tanh(value) for value in layer(model["first"], x)])
    return model["species"][scores.index(max(scores))]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.reply(200, {"features": model["features"]})

    def do_POST(self):
        try:
            inputs = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["inputs"]
            self.reply(200, {"predictions": [predict(row) for row in inputs]})
        except (LookupError, TypeError, ValueError):
            self.reply(400, {"message": f"Expected inputs with rows of {', '.join(model['features'])}."})

    def reply(self, status, body):
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(f"{json.dumps(body)}\n".encode())


ThreadingHTTPServer((sys.argv[2], int(sys.argv[3])), Handler).serve_forever()
