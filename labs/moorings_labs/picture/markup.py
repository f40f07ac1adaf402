"""HTML and SVG as element trees; the serializer escapes all text."""

import base64
import hashlib
import re
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path
from xml.etree.ElementTree import Element, tostring

Content = Element | str | None
UNPRINTABLE = re.compile("[\x00-\x08\x0b-\x1f\x7f\ud800-\udfff\ufffe\uffff\u202a-\u202e\u2066-\u2069]")
"""What XML 1.0 (section 2.2) forbids, and the controls that reorder the text around them"""


def tag(name: str, /, *content: Content, css: str = "", **attributes: str | float) -> Element:
    """Return an element. css: its classes. In the names of attributes `_` stands for `-`."""
    element = Element(name, {"class": css.strip()} if css.strip() else {})
    for key, value in attributes.items():
        element.set(key.replace("_", "-"), _printable(value) if isinstance(value, str) else f"{round(value, 1):g}")
    for part in content:
        if isinstance(part, Element):
            element.append(part)
        elif part and len(element):
            element[-1].tail = (element[-1].tail or "") + _printable(part)
        elif part:
            element.text = (element.text or "") + _printable(part)
    return element


def table(headings: Sequence[str], rows: Iterable[Element]) -> Element:
    """Return a table of `row`s."""
    return tag("table", tag("thead", tag("tr", *(tag("th", heading) for heading in headings))), tag("tbody", *rows))


def row(*cells: Content, **attributes: str) -> Element:
    """Return a row of a table."""
    return tag("tr", *(tag("td", cell) for cell in cells), **attributes)


def legend(items: Iterable[tuple[str, str]]) -> Element:
    """Return a line that explains colours, from texts and their classes."""
    return tag("p", *(tag("span", text, css=css) for text, css in items), css="legend")


def shorten(text: str, length: int) -> str:
    """Cut the middle out of a long text: generated names differ at their end."""
    tail = length // 3
    return text if len(text) <= length else f"{text[: length - tail - 1]}…{text[-tail:]}"


@cache
def asset(name: str) -> str:
    """Return a style sheet or script of this package."""
    return (Path(__file__).with_name("assets") / name).read_text(encoding="utf-8")


def html(element: Element) -> str:
    """Serialize an element as HTML."""
    return tostring(element, encoding="unicode", method="html")


def page(title: str, *body: Content, script: str = "") -> str:
    """Return a self-contained page. Its Content Security Policy allows only its own style and script."""
    style = asset("page.css") + asset("topology.css")
    policy = f"default-src 'none'; base-uri 'none'; form-action 'none'; img-src data:; style-src {_hash(style)}"
    if script:
        policy += f"; connect-src 'self'; script-src {_hash(script)}"
    head = tag(
        "head",
        tag("meta", charset="utf-8"),
        tag("meta", http_equiv="Content-Security-Policy", content=policy),
        tag("meta", name="viewport", content="width=device-width, initial-scale=1"),
        tag("link", rel="icon", href="data:,"),
        tag("title", title),
        tag("style", style),
    )
    return "<!doctype html>\n" + html(tag("html", head, tag("body", *body, tag("script", script) if script else None), lang="en"))


def _hash(text: str) -> str:
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def _printable(text: str) -> str:
    return UNPRINTABLE.sub("\ufffd", text)
