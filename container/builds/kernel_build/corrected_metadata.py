"""Corrects the dependencies of popular releases that only the pip of their time could read (PEP 440).

uv would refuse each of them, or silently go on to an older release.
"""

import json

MUJOCO = "mujoco-py>=1.50,<2"
GYM_18 = {
    "atari": "atari-py~=0.2.0 opencv-python>=3",
    "box2d": "box2d-py~=2.3.5",
    "classic-control": "pyglet>=1.4",
    "mujoco": MUJOCO + " imageio",
}
GYM_19 = {
    **GYM_18,
    "atari": "atari-py==0.2.6 opencv-python>=3",
    "box2d": "box2d-py~=2.3.5 pyglet>=1.4",
    "toy-text": "scipy",
}
GYM_20 = {
    "atari": "ale-py~=0.7",
    "box2d": "box2d-py==2.3.5 pyglet>=1.4",
    "classic-control": "pyglet>=1.4",
    "mujoco": MUJOCO,
    "other": "lz4>=3.1 opencv-python>=3",
    "toy-text": "scipy>=1.4.1",
}


def gym_extras(extras: "dict[str, str]") -> "dict[str, str]":
    """Adds the extras that combine others."""
    rest = " ".join(needs for name, needs in extras.items() if name != "mujoco")
    return {**extras, "robotics": extras["mujoco"], "nomujoco": rest, "all": " ".join(extras.values())}


GYM_21 = {
    **gym_extras({**GYM_20, "atari": "ale-py~=0.7.1"}),
    "accept-rom-license": "autorom[accept-rom-license]~=0.4.2",
}
# Each row has a name, versions, requirements and extras. pandas requires "pytz>=2011k", and gym "opencv-python>=3.".
RELEASES = [
    ("pandas", "0.19.2 0.20.0 0.20.1 0.20.2 0.20.3", "numpy>=1.7 python-dateutil>=2 pytz", {}),
    ("pandas", "0.21.0 0.21.1 0.22.0", "numpy>=1.9 python-dateutil>=2 pytz", {}),
    ("pandas", "0.23.0 0.23.1 0.23.2 0.23.3 0.23.4", "numpy>=1.9 python-dateutil>=2.5 pytz", {}),
    ("pandas", "0.24.0 0.24.1 0.24.2", "numpy>=1.12 python-dateutil>=2.5 pytz", {}),
    ("gym", "0.18.0", "scipy numpy>=1.10.4 pyglet>=1.4,<=1.5 pillow<=7.2 cloudpickle>=1.2,<1.7", gym_extras(GYM_18)),
    ("gym", "0.18.3", "scipy numpy>=1.10.4 pyglet>=1.4,<=1.5.15 pillow<=8.2 cloudpickle>=1.2,<1.7", gym_extras(GYM_18)),
    ("gym", "0.19.0", "numpy>=1.18 cloudpickle>=1.2,<1.7", gym_extras(GYM_19)),
    ("gym", "0.20.0", "numpy>=1.18 cloudpickle>=1.2", gym_extras(GYM_20)),
    ("gym", "0.21.0", "numpy>=1.18 cloudpickle>=1.2 importlib-metadata>=4.8.1;python_version<'3.8'", GYM_21),
]
GYM_PINS = ["gym==" + version for name, version, _, _ in RELEASES if name == "gym"]


def uv_settings() -> str:
    """Returns TOML for `uv pip` only. `uv sync` would find a lock stale that was made without these settings."""
    entry = '[[pip.dependency-metadata]]\nname = "%s"\nversion = "%s"\nrequires-dist = %s\nprovides-extra = %s\n'
    text = ""
    for name, versions, required, extras in RELEASES:
        optional = ["%s; extra == '%s'" % (one, extra) for extra, needs in extras.items() for one in needs.split()]
        for version in versions.split():
            text += entry % (name, version, json.dumps(required.split() + optional), json.dumps(list(extras)))
    return text
