import sys

import joblib
import numpy
import submarine

model, data = joblib.load(sys.argv[1]), numpy.load(sys.argv[2])
accuracy = model.score(data["x"], data["y"])
submarine.log_metric("accuracy", accuracy)
print(f"accuracy {accuracy:.3f}")
if accuracy < 0.9:
    sys.exit("The accuracy is below 0.9, so the model is not registered.")
