"""The log events reference. Names, levels and fields come from the calls to hf_log; log_events.toml adds meanings and actions."""
from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from scripts.reference import markdown, source
from scripts.reference.source import SourceError

DESCRIPTIONS = "log_events.toml"
LEVELS = ("error", "warn", "info", "debug")


@dataclass
class Event:
    """The union over all calls that log the event."""

    levels: set[str] = field(default_factory=set)
    fields: list[str] = field(default_factory=list)


def _calls(path: str) -> Iterator[tuple[str, list[str], list[str]]]:
    """The event name, levels and fields of each logging call in a file."""
    for function, arguments in source.calls(path, r"hf_log(?:_error|_warn|_info|_debug)?"):
        level = arguments.pop(0) if function == "hf_log" else function.upper()
        constant_values_removed = re.sub(r'\\".*?\\"', "", "".join(source.literals(arguments[1])))
        fields = re.findall(r"(?:^| )(\w+)=", constant_values_removed)
        # A wrapper function gets the level and the name from its callers in the same file, and a variable gets its level there.
        if "HF_LOG_" not in level:
            level = " ".join(re.findall(rf"\b{re.escape(level)} =\s[^;]*", source.read(path)))
        sites = [(level, name) for name in source.literals(arguments[0])] or re.findall(r'(?<!hf_log\()(HF_LOG_\w+),\s*"([\w.]+)"', source.read(path))
        if not sites or not all("HF_LOG_" in levels for levels, _ in sites):
            raise SourceError(f"{path}: cannot find the name and the level of the log event {arguments[0]}; use literals")
        for levels, name in sites:
            yield name, [word.lower() for word in re.findall(r"HF_LOG_(\w+)", levels)], fields


def extract() -> dict[str, Event]:
    events: dict[str, Event] = {}
    for path in source.files():
        if path == "base/log.c":
            continue
        for name, levels, fields in _calls(path):
            event = events.setdefault(name, Event())
            event.levels.update(levels)
            event.fields += [each for each in fields if each not in event.fields]
    return events


def check(events: dict[str, Event], described: dict[str, list[str]]) -> None:
    """Requires a meaning for every event, an action for every warning and error, and no description of a removed event."""
    problems = [f"remove {name}, which is never logged" for name in described if name not in events]
    for name, event in events.items():
        meaning, action = (*described.get(name, ()), "", "")[:2]
        if not meaning:
            problems.append(f"describe {name}")
        elif not action and event.levels & {"error", "warn"}:
            problems.append(f"add an action to {name}, which is a warning or an error")
    if problems:
        raise SourceError(f"scripts/reference/{DESCRIPTIONS}: {'; '.join(problems)}")


def page() -> str:
    descriptions = markdown.load(DESCRIPTIONS)
    events = extract()
    check(events, {name: texts for section in descriptions["section"] for name, texts in section["events"].items()})
    sections = []
    for section in descriptions["section"]:
        rows = [(f"`{name}`", ", ".join(level for level in LEVELS if level in events[name].levels), markdown.code_list(events[name].fields), *(*texts, "")[:2])
                for name, texts in sorted(section["events"].items())]
        sections.append(markdown.section(section, markdown.table(("Event", "Level", "Fields", "Meaning", "Action"), rows)))
    return markdown.page(DESCRIPTIONS, descriptions["introduction"], sections)
