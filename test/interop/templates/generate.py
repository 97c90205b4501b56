"""Writes small data sets with a pattern to learn, and two tiny untrained models, to the working directory."""

import json
import random
from pathlib import Path

import transformers
from PIL import Image

transformers.set_seed(0)


def create(name):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    return Path(name)


def write(name, lines):
    create(name).write_text("".join(f"{line}\n" for line in lines))


def click():
    values = [random.randrange(4) for _ in range(39)]
    features = (f"{field * 3000 + value}:1" for field, value in enumerate(values))
    return f"{int(sum(values[:3]) > 4)} {' '.join(features)}"


# With batches of 512, the last one has a single row, so one of two workers gets none.
for name, rows in {"tr": 8193, "va": 500, "te": 500}.items():
    write(f"clicks/{name}.libsvm", (click() for _ in range(rows)))


def customer():
    """No linear model can predict the label, and it needs both a numeric and a text column."""
    usage, plan = random.random(), random.choice(["free", "paid"])
    return f"{int((usage > 0.5) == (plan == 'free'))},{usage},{plan},{random.choice(['', 30, 40])}"


for name, rows in {"customers": 400, "prospects": 100}.items():
    write(f"{name}/rows.csv", ["label,usage,plan,age", *(customer() for _ in range(rows))])

tiny = {"hidden_size": 32, "num_hidden_layers": 1, "num_attention_heads": 2, "intermediate_size": 32}
words, opinions = "the film book was very rather".split(), {"good": "positive", "bad": "negative"}
reviews = (f"{' '.join(random.sample(words, 3))} {word},{opinions[word]}" for word in [*opinions] * 150)
write("reviews/rows.csv", ["text,label", *reviews])
vocabulary = ["[PAD]", "[UNK]", "[CLS]", "[SEP]", "[MASK]", *words, *opinions]
write("bert/vocab.txt", vocabulary)
transformers.BertModel(transformers.BertConfig(vocab_size=len(vocabulary), **tiny)).save_pretrained("bert")

for channel, label in enumerate(["red", "green", "blue"]):
    for number in range(50):
        color = tuple(random.randrange(100) + 150 * (at == channel) for at in range(3))
        Image.new("RGB", (20 + number, 20), color).save(create(f"colors/{label}/{number}.png"))
# Like a pretrained model, this one has a classifier for other labels.
config = transformers.ViTConfig(image_size=16, patch_size=8, num_labels=10, **tiny)
transformers.ViTForImageClassification(config).save_pretrained("vit")
write("vit/preprocessor_config.json", [json.dumps({"image_processor_type": "ViTImageProcessor", "size": 16})])

questions = ["Who are you?", "What is your name?", "Tell me your name.", "Introduce yourself."] * 4
answer = {"role": "assistant", "content": "I am Captain Nemo."}
write("chats/rows.jsonl", (json.dumps({"messages": [{"role": "user", "content": q}, answer]}) for q in questions))
