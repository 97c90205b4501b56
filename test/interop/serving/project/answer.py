"""A server that tells who called it. With `relay`, it asks the endpoint `echo` instead."""

import http.server
import json
import sys


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send(b"{}")

    def do_POST(self):
        size = len(self.rfile.read(int(self.headers["content-length"])))
        text = "%s %s %d MB" % (self.headers["submarine-user"], self.path, size / 1e6)
        if "relay" in sys.argv:
            import openai

            text = (
                "relayed: "
                + openai.OpenAI().chat.completions.create(model="echo", messages=[]).choices[0].message.content
            )
        choices = [{"message": {"role": "assistant", "content": text}}]
        self.send(json.dumps({"text": text, "choices": choices, "usage": {"prompt_tokens": 7}}).encode())

    def send(self, body):
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


http.server.ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
