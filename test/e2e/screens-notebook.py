"""Prints the notebook of docs/screens/notebook.png, with the outputs of its cells."""

import base64
import io
import json

TABLE = """from sklearn.datasets import load_wine
wine = load_wine(as_frame=True).frame
wine.groupby("target")[["alcohol", "flavanoids", "hue", "proline"]].mean().round(2)"""
PLOT = 'wine.plot.scatter("alcohol", "flavanoids", c="target", cmap="viridis", figsize=(7, 2.4))'


def cell(count, source, data):
    output = {"output_type": "display_data", "metadata": {}, "data": data}
    return {"cell_type": "code", "execution_count": count, "metadata": {}, "source": source, "outputs": [output]}


setup, table = TABLE.rsplit("\n", 1)
exec(setup)
image = io.BytesIO()
eval(PLOT).figure.savefig(image, bbox_inches="tight")
cells = [
    cell(1, TABLE, {"text/html": eval(table).to_html()}),
    cell(2, PLOT, {"image/png": base64.b64encode(image.getvalue()).decode()}),
]
print(json.dumps({"nbformat": 4, "nbformat_minor": 4, "metadata": {}, "cells": cells}))
