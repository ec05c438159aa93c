"""Reads and writes JUnit XML, the format in which suites report to the runner.

The runner names an empty directory in HF_RESULTS, and afterwards reads every *.xml file in it.
"""
from __future__ import annotations

import os
import re
import tempfile
from pathlib import Path
from typing import Literal, NamedTuple
from xml.etree import ElementTree

DIRECTORY_VARIABLE = "HF_RESULTS"
_NOT_XML = re.compile("[^\t\n\r\x20-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")


class Case(NamedTuple):
    classname: str
    name: str
    outcome: Literal["passed", "failed", "skipped"]
    message: str = ""
    details: str = ""  # such as a traceback

    @property
    def title(self) -> str:
        """Class.test, without the package."""
        return f"{self.classname.rpartition('.')[2]}.{self.name}" if self.classname else self.name

    @property
    def reason(self) -> str:
        return ((self.message or self.details).strip() or "no reason given").splitlines()[0][:300]


def read(path: Path) -> list[Case]:
    """Raises ElementTree.ParseError if the file is empty or truncated."""
    cases = []
    for suite in ElementTree.parse(path).iter("testsuite"):
        for case in suite.findall("testcase[@name]"):  # pytest writes a case without a name for a test that is interrupted
            classname, name = case.get("classname", suite.get("name", "")), case.get("name", "")
            problem = next((child for child in case if child.tag in ("failure", "error")), None)
            if problem is not None:
                cases.append(Case(classname, name, "failed", problem.get("message") or problem.get("type") or "", problem.text or ""))
            else:
                cases.append(Case(classname, name, "passed" if case.find("skipped") is None else "skipped"))
    return cases


def new_result_file(name: str) -> Path | None:
    """Creates an empty result file, which counts as a failure until it is written. None if the runner did not start this process."""
    directory = os.environ.get(DIRECTORY_VARIABLE)
    if not directory:
        return None
    descriptor, path = tempfile.mkstemp(prefix=f"{name}-", suffix=".xml", dir=directory)
    os.close(descriptor)
    return Path(path)


class Results:
    """The test cases of a script that does not use a test framework."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.cases: list[Case] = []

    def add(self, name: str, passed: bool, reason: str = "") -> None:
        self.cases.append(Case("", name, "passed") if passed else Case("", name, "failed", reason))

    def finish(self) -> int:
        """Writes the result file, prints the totals, and returns the exit code."""
        passed, failed, skipped = (sum(case.outcome == outcome for case in self.cases) for outcome in ("passed", "failed", "skipped"))
        if path := new_result_file(self.name):
            suite = ElementTree.Element("testsuite", name=self.name, tests=str(len(self.cases)), failures=str(failed), skipped=str(skipped))
            for case in self.cases:
                classname, name, message, details = (_NOT_XML.sub("?", text) for text in (case.classname, case.name, case.message, case.details))
                element = ElementTree.SubElement(suite, "testcase", classname=classname, name=name)
                if case.outcome != "passed":
                    ElementTree.SubElement(element, "failure" if case.outcome == "failed" else "skipped", message=message).text = details
            ElementTree.ElementTree(suite).write(path, "utf-8", xml_declaration=True)
        print(f"{passed} passed, {failed} failed", flush=True)
        return 0 if passed and not failed else 1


def read_java_reports(directory: Path) -> list[Case]:
    """The cases of one run of JUnit's console launcher."""
    return [case for path in sorted(directory.glob("TEST-*.xml")) for case in read(path)]
