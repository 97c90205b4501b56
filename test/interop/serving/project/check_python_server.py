"""Saves small models, and calls a running server with the real clients. Prints each result as JSON."""

import json
import sys

import numpy

rows = [[5.1, 3.5, 1.4, 0.2], [6.7, 3.0, 5.2, 2.3]]


def save():
    import joblib, pickle, skops.io
    from skl2onnx import to_onnx
    from sklearn.datasets import load_iris
    from sklearn.linear_model import LogisticRegression

    iris = load_iris()
    plain = LogisticRegression(max_iter=500).fit(iris.data, iris.target)
    joblib.dump(plain, "model.joblib")
    with open("model.onnx", "wb") as file:
        file.write(to_onnx(plain, iris.data[:1].astype("float32")).SerializeToString())
    frame = load_iris(as_frame=True).data.set_axis(list("abcd"), axis=1)
    named = LogisticRegression(max_iter=500).fit(frame, iris.target_names[iris.target])
    skops.io.dump(named, "model.skops")
    with open("model.pkl", "wb") as file:
        pickle.dump(named, file)


def triton(address, name, datatype, data=None):
    import tritonclient.http as http
    from tritonclient.utils import triton_to_np_dtype

    client = http.InferenceServerClient(address)
    assert client.is_server_ready() and client.is_model_ready("m") and not client.is_model_ready("other")
    array = numpy.array(json.loads(data) if data else rows, triton_to_np_dtype(datatype))
    answers = []
    for binary in (True, False):
        tensor = http.InferInput(name, list(array.shape), datatype).set_data_from_numpy(array, binary_data=binary)
        result = client.infer("m", [tensor], request_id="7")
        assert result.get_response()["id"] == "7"
        first = result.get_response()["outputs"][0]
        result = client.infer("m", [tensor], outputs=[http.InferRequestedOutput(first["name"], binary_data=binary)])
        answers.append(result.as_numpy(first["name"]).tolist())
    outputs, as_json = json.loads(json.dumps(answers, default=bytes.decode))
    assert outputs == as_json
    return {"outputs": outputs, "datatype": first["datatype"], "inputs": client.get_model_metadata("m")["inputs"]}


print(json.dumps(globals()[sys.argv[1]](*sys.argv[2:])))
