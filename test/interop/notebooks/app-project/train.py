from pathlib import Path

Path("loss.txt").write_text("8 4 2")
