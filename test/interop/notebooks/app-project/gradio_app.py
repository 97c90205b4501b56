import time
from pathlib import Path

import gradio as gr


def measure(file):
    """Ends only after the browser has shown the first result, so a proxy that buffers events fails."""
    yield f"read {Path(file).stat().st_size} bytes", None
    while not finished:
        time.sleep(0.1)
    finished.clear()
    yield "finished", file


finished = []
with gr.Blocks() as demo:
    upload = gr.File(elem_id="upload")
    upload.upload(measure, upload, [gr.Markdown(), gr.File(elem_id="copy")])
    gr.Button("Finish").click(lambda: finished.append(True))
demo.launch()
