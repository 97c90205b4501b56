# Runs after the guide's first example, which defines `api` and `client`.
import http.client
import io
import logging
import os
import shutil
import subprocess
import sys
import time

import requests
import submarine.client as v1
from submarine.client.api.environment_client import EnvironmentClient
from submarine.client.api.notebook_client import NotebookClient
from submarine.client.api.serve_client import ServeClient

IMAGE = os.environ["IMAGE"]
SMALL = "cpu=0.5,memory=512Mi"


def spec_of(cmd, framework="TensorFlow", roles=("Worker",)):
    meta = v1.ExperimentMeta(name="MNIST", namespace="default", framework=framework, cmd=cmd, env_vars={"K": "V"})
    tasks = {role: v1.ExperimentTaskSpec(resources=SMALL) for role in roles}
    return v1.ExperimentSpec(meta=meta, environment=v1.EnvironmentSpec(image=IMAGE), spec=tasks)


def equal(actual, expected):
    assert actual == expected, actual


def refused(status, call, *args, **fields):
    try:
        call(*args, **fields)
    except v1.ApiException as error:
        assert error.status == status, error
    else:
        raise AssertionError("not refused")


def rest(method, path, body=None):
    url, ca = api.configuration.host + path, api.configuration.ssl_ca_cert
    response = requests.request(method, url, json=body, headers=api.default_headers, verify=ca)
    assert response.ok, response.text
    return response.json().get("result")


def follow(id):
    log = io.StringIO()
    logging.getLogger().handlers = [logging.StreamHandler(log)]
    client.wait_for_finish(id, polling_interval=0.2)
    return log.getvalue().splitlines()


def start(spec):
    id = client.create_experiment(spec)["experimentId"]
    while client.get_experiment(id)["status"] != "Running":
        time.sleep(0.1)
    return id


def login():
    del api.default_headers["Authorization"]
    refused(401, client.list_experiments)
    token = rest("POST", "/auth/token", {"username": "admin", "password": os.environ["PASSWORD"]})
    api.set_default_header("Authorization", f"Bearer {token}")
    equal([node["NODE_NAME"] for node in rest("GET", "/v1/cluster/nodes")], ["host-1", "host-2"])


def experiments():
    # In a task, these calls go to our SDK.
    track = "import submarine; submarine.log_param('lr', '0.1'); submarine.log_metric('loss', 0.5, 3)"
    cmd = f'echo $JOB_ID $K $RANK/$WORLD_SIZE; python3 -c "{track}"; echo done'
    created = client.create_experiment(spec_of(cmd, "PyTorch", ["Worker", "Master"]))
    id, meta = created["experimentId"], created["spec"]["meta"]
    equal([meta["name"], meta["cmd"], created["spec"]["spec"]["Master"]["resources"]], ["mnist", cmd, SMALL])
    log = follow(id)
    equal([log.count(f"{id} V 0/2"), log[-1]], [1, "done"])
    assert id in [one["experimentId"] for one in client.list_experiments("Succeeded")]
    equal(client.list_log("Failed"), [])
    points = rest("POST", "/metric/selective", {"id": id, "workerIndex": "master-0"})
    equal([(one["key"], one["value"], one["step"]) for one in points], [("loss", 0.5, 3)])
    equal(rest("GET", f"/param/list?id={id}&workerIndex=master-0")[0]["value"], "0.1")
    equal(client.delete_experiment(id)["status"], "Deleted")
    refused(404, client.get_experiment, id)


def replacement():
    old = start(spec_of("sleep 600"))
    rest("POST", "/param/add", {"id": old, "key": "lr", "value": 1})
    rest("POST", "/metric/add", {"id": old, "key": "loss", "value": 0, "isNan": True})
    equal([rest("GET", f"/param/{old}")[0]["value"], rest("GET", f"/metric/{old}")[0]["isNan"]], ["1", True])
    spec = client.get_experiment(old)["spec"]
    spec["meta"]["cmd"] = "python3 -c 'for _ in range(5000): print(10**999)'"
    log = follow(client.patch_experiment(old, spec)["experimentId"])
    assert 4000 < len(log) < 5000 and log[-1].startswith("[Truncated"), len(log)
    follow(old)
    running = start(spec_of("sleep 600"))
    client.delete_experiment(running)
    refused(404, client.get_experiment, running)


def templates():
    one, many = v1.ExperimentTemplateApi(api), v1.ExperimentTemplatesApi(api)
    word = v1.ExperimentTemplateParamSpec(name="word", required="true")
    spec = v1.ExperimentTemplateSpec(name="echo", parameters=[word], experiment_spec=spec_of("echo {{word}}"))
    created = one.create_experiment_template(experiment_template_spec=spec).result
    many.update_experiment_template("echo", experiment_template_spec=created["experimentTemplateSpec"])
    equal(many.list_experiment_template().result, [created])
    submit = client.experiment_api.submit_experiment_template
    refused(400, submit, "echo", experiment_template_submit={"params": {}})
    params = {"word": "a; b", "spec.Worker.replicas": "2"}
    experiment = submit("echo", experiment_template_submit={"name": "echo", "params": params}).result
    equal(experiment["spec"]["spec"]["Worker"]["replicas"], 2)
    equal(follow(experiment["experimentId"])[-1], "a; b")
    many.delete_experiment_template("echo")
    refused(404, one.get_experiment_template, "echo")


def notebooks():
    environments, sessions = EnvironmentClient(), NotebookClient()
    environments.environment_api.api_client = sessions.notebook_api.api_client = api
    kernel = v1.KernelSpec(name="k", conda_dependencies=["numpy"], pip_dependencies=["rich"])
    environments.create_environment(v1.EnvironmentSpec(name="lab", docker_image="python:3.12", kernel_spec=kernel))
    equal(environments.get_environment("lab")["environmentSpec"]["kernelSpec"]["pipDependencies"], ["rich"])
    environments.update_environment("lab", v1.EnvironmentSpec(docker_image=IMAGE))
    spec = v1.NotebookSpec(meta={"name": "nb"}, environment={"name": "lab"}, spec={"resources": SMALL})
    id = sessions.create_notebook(spec)["notebookId"]
    equal(sessions.get_notebook(id)["spec"]["environment"]["dockerImage"], IMAGE)
    equal([one["name"] for one in sessions.list_notebooks("admin")], ["nb"])
    sessions.delete_notebook(id)
    while sessions.get_notebook(id)["status"] not in ("not_found", "failed"):
        time.sleep(0.1)
    environments.delete_environment("lab")
    equal(environments.list_environments(), [])


def models():
    registry, versions, serving = v1.RegisteredModelApi(api), v1.ModelVersionApi(api), ServeClient()
    serving.serve_api.api_client = api
    id = client.create_experiment(spec_of("cd /output; mkdir 1; echo x > 1/model.onnx"))["experimentId"]
    follow(id)
    [file] = client.experiment_api.get_artifact_paths(id).result
    registry.create_registered_model(registered_model_entity={"name": "old", "tags": ["a"]})
    registry.update_registered_model("old", registered_model_entity={"name": "net", "description": "A net"})
    registry.create_registered_model_tag(name="net", tag="b")
    registry.delete_registered_model_tag(name="net", tag="a")
    model = registry.get_registered_model("net").result
    equal([model["tags"], model["description"]], [["b"], "A net"])
    versions.create_model_version(base_dir=os.path.dirname(file), model_version_entity={"name": "net"})
    versions.update_model_version(model_version_entity={"name": "net", "version": 1, "dataset": "mnist"})
    rest("POST", "/v1/environment", {"name": "serving", "dockerImage": IMAGE})
    rest("PUT", "/v2/environment-defaults/user", {"environment": "serving"})
    url = serving.create_serve("net", 1, False).result["url"]
    assert url.startswith("https://127.0.0.1:") and "/endpoints/admin/net-v1" in url, url
    version = versions.get_model_version("net", 1).result
    equal([version[key] for key in ("currentStage", "dataset", "experimentId")], ["Production", "mnist", id])
    refused(409, registry.delete_registered_model, "net")
    serving.delete_serve("net", 1, False)
    equal([one["currentStage"] for one in versions.list_model_versions("net").result], ["None"])


def command_line():
    # The CLI writes its configuration into its package, so it runs from a copy.
    home = os.path.dirname(os.path.abspath(__file__))
    shutil.copytree(os.path.dirname(os.path.dirname(v1.__file__)), f"{home}/copy/submarine")
    program = [sys.executable, os.path.join(os.path.dirname(sys.executable), "submarine")]

    def cli(line):
        env = {"PYTHONPATH": f"{home}/copy", "COLUMNS": "250"}
        return subprocess.check_output(program + line.split(), env=env, text=True)

    def shows(line, text):
        output = cli(line)
        assert text in output, output

    setting = os.environ["PRINTED"].removeprefix("submarine ").strip()
    address, key = setting.split()[-1].split("/")
    id = client.create_experiment(spec_of("true"))["experimentId"]
    follow(id)
    rest("POST", "/v1/environment", {"name": "shell", "dockerImage": IMAGE})
    spec = {"meta": {"name": "from-cli"}, "environment": {"name": "shell"}, "spec": {"resources": SMALL}}
    notebook = rest("POST", "/v1/notebook", spec)["notebookId"]

    cli(setting.replace(key, "0" * len(key)))
    shows("list experiment", "Wrong address")
    for path in ["api/v1/experiment", f"{key}/api/v2/tokens", f"{key}/api/v1/%2e%2e/v2/tokens"]:
        connection = http.client.HTTPConnection(address)
        connection.request("GET", f"/{path}")
        equal(connection.getresponse().status, 401)

    cli(setting)
    for kind, name in [("experiment", id), ("notebook", notebook), ("environment", "shell")]:
        shows(f"list {kind}", name)
        shows(f"get {kind} {name}", IMAGE)
    shows("create serve missing 1", "not found")
    shows(f"delete experiment {id} --wait", "deleted")
    refused(404, client.get_experiment, id)
    shows(f"delete notebook {notebook}", "deleted")
    while rest("GET", f"/v1/notebook/{notebook}")["status"] not in ("not_found", "failed"):
        time.sleep(0.1)
    shows("delete environment shell", "deleted")
