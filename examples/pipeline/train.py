import sys

import joblib
import numpy
from sklearn.ensemble import RandomForestClassifier

data = numpy.load(sys.argv[1])
joblib.dump(RandomForestClassifier(random_state=0).fit(data["x"], data["y"]), "model.joblib")
