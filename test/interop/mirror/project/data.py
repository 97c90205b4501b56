from datasets import load_dataset

reviews = load_dataset("lab/reviews")
print("rows", {split: rows.num_rows for split, rows in sorted(reviews.items())})
print("first", next(iter(load_dataset("lab/reviews", split="test", streaming=True))))
print("cache", reviews["train"].cache_files[0]["filename"])
