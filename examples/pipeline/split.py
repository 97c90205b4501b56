import numpy
from sklearn.datasets import load_wine
from sklearn.model_selection import train_test_split

x_train, x_test, y_train, y_test = train_test_split(*load_wine(return_X_y=True), random_state=0)
numpy.savez("train.npz", x=x_train, y=y_train)
numpy.savez("test.npz", x=x_test, y=y_test)
