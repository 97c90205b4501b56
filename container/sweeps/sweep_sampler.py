"""Chooses the trials of a sweep with Optuna's ask-and-tell interface. The argument is the sweep's settings as JSON.

It stores nothing. After a restart, it asks and tells the earlier trials again, which also restores the random state.
"""

import json
import sys
import time

import optuna
import submarine
from optuna.distributions import CategoricalDistribution, FloatDistribution, IntDistribution
from optuna.trial import TrialState


def distribution(type, low=None, high=None, values=None):
    if type == "choice":
        return CategoricalDistribution(values)
    return (IntDistribution if type.endswith("int") else FloatDistribution)(low, high, log=type.startswith("log"))


def create_sampler(algorithm, seed, parallel, **_):
    if algorithm == "tpe":
        # The constant liar keeps parallel trials apart.
        return optuna.samplers.TPESampler(seed=seed, **({"constant_liar": True} if parallel > 1 else {}))
    return {"cmaes": optuna.samplers.CmaEsSampler, "qmc": optuna.samplers.QMCSampler}[algorithm](seed=seed)


def replay(parameters):
    """Adds a trial that an earlier process chose. With parallel trials, the order of their results is not known."""
    if sweep["parallel"] == 1:
        trial = study.ask(space)
        if trial.params == parameters:
            return trial
        study.tell(trial, state=TrialState.FAIL)
    study.sampler.reseed_rng()
    study.enqueue_trial(parameters)
    trial = study.ask(space)
    # Optuna draws lazily. Without a draw, QMC would repeat its sequence and CMA-ES would ignore the result.
    _ = trial.relative_params
    return trial


def tell(trial, state, value, rungs, **_):
    for rung, reached in enumerate(rungs):
        trial.report(float("nan") if reached is None else reached, rung)
    study.tell(trial, value if state == "COMPLETE" else None, state=TrialState[state])


print("Optuna", optuna.__version__)
sweep = json.loads(sys.argv[1])
space = {name: distribution(**fields) for name, fields in sweep["parameters"].items()}
study = optuna.create_study(direction=sweep["objective"]["goal"], sampler=create_sampler(**sweep))
client, asked, told = submarine.Client(), [], set()

while len(asked) < sweep["trials"]:
    reply = client.sweeps.sample()
    if not reply["wanted"]:
        time.sleep(0.5)
        continue
    for number, earlier in enumerate(reply["trials"]):
        if number == len(asked):
            asked.append(replay(earlier["parameters"]))
        if earlier["state"] != "RUNNING" and number not in told:
            tell(asked[number], **earlier)
            told.add(number)
    number = len(reply["trials"])
    if number == len(asked):
        asked.append(study.ask(space))
    client.sweeps.sample(trial={"number": number, "parameters": asked[number].params})
    print(f"Trial {number}: {asked[number].params}")
