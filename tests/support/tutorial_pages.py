"""Reads a tutorial as its reader does: files to save, commands to type, and the output to expect.

A code block whose first line is `# FILE` is saved as that file. In a `console` block, `$ ` starts a command and the other lines are its
output, stdout and stderr together. A command must succeed, unless the next one is `echo $?`. `...` stands for any text
within a line, or for any lines if it is alone on its line.
"""

import re
from dataclasses import dataclass
from pathlib import Path

FOLDER = Path(__file__).parents[2] / "docs/tutorials"
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
FILE_NAME = re.compile(r"# ([\w-]+\.\w+)\n")
END_OF_STEP = "--- end of step, exit code"
VARYING = {
    r"\b\d+(\.\d+){3}\b": "ADDRESS",
    r"\b(\d+(\.\d+)? ?(ms|s|m)(?![a-z]))+( \(\d+:\d\d:\d\d\))?": "DURATION",
    r"\b\d+ sent\b": "COUNT sent",
    r"(?<![0-9a-z])[0-9a-f]{8,}(-[0-9a-f]{4,})*\b": "ID",
    r"/\S+/moorings/clusters/": "CLUSTERS/",
    r"={3,}": "===",
    r"[ \t]+": " ",
}


@dataclass
class Step:
    command: str
    output: str = ""


def steps_of(page):
    """Return the steps of a page's text. Saving a file is a command, too."""
    steps = []
    for language, text in BLOCK.findall(page):
        if file := FILE_NAME.match(text):
            steps.append(Step(f"cat > {file[1]} <<'END_OF_FILE'\n{text}END_OF_FILE"))
        elif language == "console":
            for line in text.splitlines(keepends=True):
                if line.startswith("$ "):
                    steps.append(Step(line[2:].rstrip()))
                else:
                    steps[-1].output += line
    return steps


def script_of(steps):
    """Return a bash script that runs the steps, marks the end of each one's output, and stops at an unexpected failure."""
    lines = ["exec 2>&1", f'mark() {{ local code=$?; echo "{END_OF_STEP} $code"; return $code; }}']
    for step, following in zip(steps, [*steps[1:], Step("")], strict=True):
        lines += [step.command, "mark" if following.command == "echo $?" else "mark || exit"]
    return "\n".join(lines) + "\n"


def outputs_of(transcript):
    """Return the output of each step that has ended."""
    return re.split(rf"{END_OF_STEP} \d+\n", transcript)[:-1]


def matches(shown, printed):
    """Whether a command printed what the page shows, apart from addresses, durations, IDs, request counts and alignment."""
    pattern = "".join(
        r"(.*\n)*" if line == "..." else re.escape(line).replace(re.escape("..."), ".*") + r"\n" for line in _normalized(shown)
    )
    return re.fullmatch(pattern, "".join(f"{line}\n" for line in _normalized(printed))) is not None


def _normalized(text):
    for pattern, replacement in VARYING.items():
        text = re.sub(pattern, replacement, text)
    return [line.strip() for line in text.splitlines() if line.strip()]
