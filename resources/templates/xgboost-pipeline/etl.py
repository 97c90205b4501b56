"""Converts all columns to numbers. Texts are numbered by their frequency in the training rows."""

import json
import os
from pathlib import Path

from pyspark.ml import Pipeline
from pyspark.ml.feature import StringIndexer
from pyspark.sql import SparkSession

# Without file://, Spark would use HDFS if the experiment has such a storage.
inputs, output = (f"file://{os.environ[name]}" for name in ("SUBMARINE_INPUTS", "SUBMARINE_OUTPUT"))
spark = SparkSession.builder.getOrCreate()
spark.sparkContext.setLogLevel("WARN")
tables = {name: spark.read.parquet(f"{inputs}/split/{name}.parquet") for name in ("train", "test")}

texts = [column for column, kind in tables["train"].dtypes if kind == "string"]
stages = [StringIndexer(inputCol=column, outputCol=f"{column}_index", handleInvalid="keep") for column in texts]
encoder = Pipeline(stages=stages).fit(tables["train"])
encoder.write().overwrite().save(f"{output}/encoder")
categories = {column: stage.labels for column, stage in zip(texts, encoder.stages)}
Path(os.environ["SUBMARINE_OUTPUT"], "categories.json").write_text(json.dumps(categories))
for name, table in tables.items():
    table = encoder.transform(table).drop(*texts)
    numbers = table.select([table[column].cast("double") for column in table.columns])
    numbers.write.parquet(f"{output}/{name}", mode="overwrite")
