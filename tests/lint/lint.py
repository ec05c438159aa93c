"""Checks the tree against rules.py; with --self-test first that planted violations are found.

    python3 -m tests.lint.lint [--self-test] [FILE ...]     without FILE: every tracked file
Its last line is "N passed, N failed": one per check.
"""

import argparse
import fnmatch
import glob
import io
import os
import re
import subprocess
import sys
import tempfile
import tokenize

from tests.lib.junit import Results
from tests.lint import rules

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
CHECKS = []


def check(function):
    """A check takes (root, paths) and returns findings, "path:line: what, and what instead"."""
    CHECKS.append(function)
    return function


def run(command, root):
    return subprocess.run(command, cwd=root, capture_output=True, text=True, errors="replace", check=False)


def read(root, path):
    with open(os.path.join(root, path), errors="replace") as file:
        return file.read()


def is_c(path):
    return path.endswith((".c", ".h"))


def is_product_c(path):
    return is_c(path) and path.split("/")[0] in rules.MAY_INCLUDE


def without_comments(text, keep_strings=False):
    """C with comments (and what stands in quotes) blanked, lines kept."""
    def blank(match):
        whole = match.group(0)
        if whole[0] in "\"'":
            return whole if keep_strings else whole[0] + " " * (len(whole) - 2) + whole[-1]
        return re.sub(r"[^\n]", " ", whole)
    return re.sub(r"/\*.*?\*/|//[^\n]*|\"(?:\\.|[^\"\\\n])*\"|'(?:\\.|[^'\\\n])*'", blank, text, flags=re.S)


def includes(root, path):
    for number, line in enumerate(without_comments(read(root, path), True).split("\n"), 1):
        found = re.match(r'\s*#\s*include\s*([<"])([^>"]+)[>"]', line)
        if found:
            yield number, found.group(1), found.group(2)


def calls(root, path, names):
    """(line number, name) of each call; a member or a longer name is none."""
    pattern = re.compile(r"(?<![\w.>])(" + "|".join(names) + r")\s*\(")
    for number, line in enumerate(without_comments(read(root, path)).split("\n"), 1):
        for found in pattern.finditer(line):
            yield number, found.group(1)


@check
def pure_folders_meet_no_outside_world(root, paths):
    findings = []
    for path in filter(is_product_c, paths):
        if path.split("/")[0] not in rules.PURE and path not in rules.PURE_FILES:
            continue
        for number, _, header in includes(root, path):
            if any(header == bad or (bad[-1] != "h" and header.startswith(bad)) for bad in rules.IMPURE_HEADERS):
                findings.append(f"{path}:{number}: {path if path in rules.PURE_FILES else path.split('/')[0] + '/'} is pure and may not include {header}")
    return findings


@check
def dependencies_point_one_way(root, paths):
    findings = []
    for path in filter(is_product_c, paths):
        folder = path.split("/")[0]
        for number, quote, header in includes(root, path):
            if quote != '"':
                continue
            if "/" not in header:
                findings.append(f'{path}:{number}: include "{header}" by its folder: "{folder}/{header}"')
            elif header.split("/")[0] not in rules.MAY_INCLUDE[folder]:
                findings.append(f"{path}:{number}: {folder}/ may not include {header}")
    return findings


def product_sources(root):
    """All C files and headers of the modules, regardless of which files are being checked."""
    return sorted(path for module in rules.MAY_INCLUDE for path in glob.glob(f"{module}/**/*.[ch]", root_dir=root, recursive=True))


def shortest_route(edges, start, goal):
    """The nodes from `start` to `goal`, or None."""
    routes, seen = [[start]], {start}
    for route in routes:
        if route[-1] == goal:
            return route
        unseen = sorted(edges.get(route[-1], set()) - seen)
        routes += [[*route, node] for node in unseen]
        seen.update(unseen)
    return None


@check
def directories_have_no_include_cycle(root, paths):
    """A subdirectory counts as a directory of its own. Reports every include that is part of a cycle."""
    crossing = [(path, number, header) for path in product_sources(root) for number, quote, header in includes(root, path)
                if quote == '"' and os.path.dirname(header) != os.path.dirname(path)]
    edges = {}
    for path, _, header in crossing:
        edges.setdefault(os.path.dirname(path), set()).add(os.path.dirname(header))
    return [f"{path}:{number}: {header} closes the include cycle {' -> '.join([route[-1], *route])}: move the shared code down"
            for path, number, header in crossing if path in paths
            for route in [shortest_route(edges, os.path.dirname(header), os.path.dirname(path))] if route]


@check
def no_banned_function(root, paths):
    return [f"{path}:{number}: {name} is banned, use {rules.BANNED[name]}"
            for path in filter(is_c, paths) for number, name in calls(root, path, rules.BANNED)]


@check
def memory_comes_from_base(root, paths):
    return [f"{path}:{number}: {name}: use base/memory.h, so that a test can make it fail"
            for path in filter(is_product_c, paths) if path != rules.ALLOCATOR_HOME
            for number, name in calls(root, path, rules.ALLOCATORS)]


@check
def only_the_executor_deletes_user_files(root, paths):
    """The compiler guards the storage operations. This check covers direct calls, and the macro that unlocks those operations."""
    sources = [path for path in filter(is_product_c, paths) if path != "maintenance/storage/destructive.h"]
    return ([f"{path}:{number}: {name}: use maintenance/executor/file_list.h, or add a file that manages Holdfast's own state to MAY_DELETE"
             for path in sources if path.split("/")[0] in rules.DELETING_MODULES and path not in rules.MAY_DELETE
             for number, name in calls(root, path, rules.DELETING_CALLS)]
            + [f"{path}: only CMakeLists.txt may define HF_MAY_DELETE" for path in sources if "HF_MAY_DELETE" in without_comments(read(root, path))])


@check
def log_values_are_quoted_by_the_log(root, paths):
    """Quotes in the format let a value end them, and add fields of its own."""
    return [f'{path}:{text.count(chr(10), 0, found.start()) + 1}: a value in quotes of the format: %s alone, which hf_log quotes where it has to'
            for path in filter(is_product_c, paths) for text in [without_comments(read(root, path), keep_strings=True)]
            for found in re.finditer(r'\bhf_log\w*\((?=[^;]*=\\"%[^"\s]*\\")', text)]


@check
def foreign_text_reaches_the_terminal_escaped(root, paths):
    """hf_cli_print escapes what its %s are given; what prints without it may print literals only."""
    literal = r"""\s*((?:"(?:[^"\\]|\\.)*"\s*)+|'(?:[^'\\]|\\.)+')\s*,"""
    pattern = re.compile(r"(?<![\w.>])(v?d?f?printf|puts|putchar|putc|fwrite|json_dump_?f\w*|write|fput[sc](?!\(" + literal + r"))\s*\(")
    return [f"{path}:{text.count(chr(10), 0, found.start()) + 1}: {found.group(1)}: use hf_cli_print, which shows control characters instead of sending them"
            for path in filter(is_product_c, paths) if path.startswith("cli/") and path != rules.TERMINAL_HOME
            for text in [without_comments(read(root, path), keep_strings=True)] for found in pattern.finditer(text)]


@check
def c_is_formatted(root, paths):
    sources = [path for path in paths if is_c(path)]
    if not sources:
        return []
    done = run(["clang-format", "--dry-run", "-Werror", "--style=file", *sources], root)
    found = re.findall(r"^(?:\./)?([^\s:]+:\d+):\d+: error", done.stderr, re.M)
    worst = {}
    for place in found:
        worst.setdefault(place.split(":")[0], []).append(place)
    findings = [f"{places[0]}: {len(places)} lines not as clang-format has them: clang-format -i {path}"
                for path, places in worst.items()]
    return findings if done.returncode == 0 or findings else [f"clang-format: {done.stderr.strip()[:300]}"]


def words_of(path, text):
    """Of Python, the lines of what stands in its strings and comments: an attribute of something called proxy is not a host."""
    lines = text.split("\n")
    if not path.endswith(".py"):
        return lines
    words = [""] * (len(lines) + 1)
    try:
        for token in tokenize.generate_tokens(io.StringIO(text).readline):
            if token.type in (tokenize.STRING, tokenize.COMMENT) or tokenize.tok_name[token.type] == "FSTRING_MIDDLE":
                is_format = re.match(r"\w*[fF]\w*['\"]", token.string)
                said = re.sub(r"\{[^{}\n]*\}", "{}", token.string) if is_format else token.string
                for number, line in enumerate(said.split("\n"), token.start[0] - 1):
                    words[number] += line + " "
    except (tokenize.TokenError, SyntaxError):
        return lines  # python_compiles says so
    return words


@check
def no_path_or_host_of_one_machine(root, paths):
    places, hosts = re.compile("|".join(rules.MACHINE_PATHS)), re.compile(rules.REGISTRY_HOSTS)
    findings = []
    for path in paths:
        text = read(root, path)
        if "\0" in text[:4096]:
            continue
        for number, (line, words) in enumerate(zip(text.split("\n"), words_of(path, text)), 1):
            found = places.search(line) or hosts.search(words)
            if found:
                findings.append(f"{path}:{number}: names one machine's path or host: {found.group(0)}")
    return findings


@check
def shell_parses(root, paths):
    findings = []
    for path in paths:
        if re.match(r"#!.*\b(ba)?sh\b", read(root, path)[:64]):
            done = run(["bash", "-n", path], root)
            if done.returncode:
                findings.append(f"{path}: {done.stderr.strip()}")
    return findings


@check
def shell_has_no_known_trap(root, paths):
    scripts = [path for path in paths if re.match(r"#!.*\b(ba)?sh\b", read(root, path)[:64])]
    if not scripts:
        return []
    done = run(["shellcheck", "--severity=warning", "--format=gcc", *scripts], root)
    return done.stdout.splitlines() or ([f"shellcheck: {done.stderr.strip()[:300]}"] if done.returncode else [])


@check
def python_is_in_order(root, paths):
    """No syntax error, no name that is unknown or unused, and the style of the house."""
    sources = [path for path in paths if path.endswith(".py")]
    if not sources:
        return []
    done = run(["flake8", "--isolated", f"--max-line-length={rules.PYTHON_LINE_MAX}", f"--extend-ignore={rules.PYTHON_IGNORED}", *sources], root)
    return done.stdout.splitlines() or ([f"flake8: {done.stderr.strip()[:300]}"] if done.returncode else [])


@check
def python_leaves_the_import_path_alone(root, paths):
    return [f"{path}:{number}: do not edit the import path: import from the package `tests` and start scripts with python3 -m"
            for path in paths if path.endswith(".py")
            for number, line in enumerate(read(root, path).split("\n"), 1) if re.search(r"\bsys\.path\b|^\s*from sys import .*\bpath\b", line)]


@check
def typed_python_keeps_its_types(root, paths):
    """New modules are typed from their first line, which says so: from __future__ import annotations."""
    typed = [path for path in paths if path.endswith(".py") and re.search(rules.TYPED_PYTHON, read(root, path), re.M)]
    if not typed:
        return []
    # The cache is kept outside the tree.
    memory = os.path.join(tempfile.gettempdir(), f"holdfast-mypy-{os.getuid()}")
    done = run(["mypy", "--strict", "--allow-untyped-calls", "--follow-imports=silent", "--explicit-package-bases",
                "--no-error-summary", "--cache-dir", memory, *typed], root)
    return done.stdout.splitlines() or ([f"mypy: {done.stderr.strip()[:300]}"] if done.returncode else [])


def prose_lines(root, path):
    """(line number, line) of a Markdown file, with fenced code blocks left empty."""
    text = re.sub(r"```.*?```", lambda m: "\n" * m.group(0).count("\n"), read(root, path), flags=re.S)
    return enumerate(text.split("\n"), 1)


def heading_anchors(root, path):
    """The anchors that GitHub gives to the headings of a Markdown file."""
    return {re.sub(r"[^\w\- ]", "", line.lstrip("#").strip().lower()).replace(" ", "-") for _, line in prose_lines(root, path) if re.match("#+ ", line)}


@check
def links_in_documents_lead_somewhere(root, paths):
    findings = []
    for path in paths:
        if not path.endswith(".md"):
            continue
        for number, line in prose_lines(root, path):
            for target in re.findall(r"\]\(([^)\s]+)\)", line):
                if re.match(r"[a-z]+:", target):
                    continue
                file, _, anchor = target.partition("#")
                place = os.path.normpath(os.path.join(os.path.dirname(path), file)) if file else path
                if not os.path.exists(os.path.join(root, place)):
                    findings.append(f"{path}:{number}: link to {target}, which does not exist")
                elif anchor and place.endswith(".md") and anchor not in heading_anchors(root, place):
                    findings.append(f"{path}:{number}: link to {target}, but that page has no such heading")
    return findings


def anchors(root, path):
    """The anchors of a Markdown file's headings, as GitHub derives them."""
    return {re.sub(r"[^\w\- ]", "", found[1].strip().lower()).replace(" ", "-")
            for _, line in prose_lines(root, path) for found in [re.match(r"#+ (.*)", line)] if found}


@check
def manual_pages_in_messages_exist(root, paths):
    """Covers code, the chart and the alert rules. A page is cited as docs/PAGE.md, docs/PAGE.md#anchor or docs/PAGE.md, 'Heading'."""
    findings = []
    for path in paths:
        if path.endswith(".md") or path.startswith("tests/"):
            continue
        # Joins adjacent string literals of C and Java, because a formatter may split a path.
        text = re.sub(r'"\s*[\\+]?\n\s*\+?\s*"', "", read(root, path))
        for page, anchor, heading in re.findall(r"(?<![\w/])(docs/[\w/.-]+\.md)(?:#([\w-]+)|, '([^'\n]+)')?", text):
            section = anchor or heading.lower().replace(" ", "-")
            if page == "docs/PAGE.md":
                continue
            if not os.path.isfile(os.path.join(root, page)):
                findings.append(f"{path}: {page} does not exist")
            elif section and section not in anchors(root, page):
                findings.append(f"{path}: {page} has no section {anchor or heading}")
    return findings


def is_repository_path(root, name):
    """Whether a code span names something in the repository, and not a key, a URI, a file of the user or a path with the placeholder NAME."""
    if not re.fullmatch(r"\w[\w.*-]*(/[\w.*-]+)*/?", name) or re.search(r"(?<![A-Z])NAME(?![A-Z])", name):
        return False
    top, slash, _ = name.partition("/")
    if name.endswith((".c", ".h")) or (slash and name.endswith((".py", ".java"))):
        return True
    if top == "flink" and not name.endswith("/") and "." not in name:
        return False  # a cluster in the namespace flink
    return bool(slash) and top != "build" and os.path.isdir(os.path.join(root, top))


@check
def paths_in_documents_exist(root, paths):
    """A path is relative to the repository or to the document. A bare C file name may be in any directory."""
    c_names = {os.path.basename(path) for path in product_sources(root) + glob.glob("tests/**/*.[ch]", root_dir=root, recursive=True)}
    return [f"{path}:{number}: `{name}` does not exist in the repository"
            for path in paths if path.endswith(".md") for number, line in prose_lines(root, path)
            for name in re.findall(r"`([^`]+)`", line) if is_repository_path(root, name)
            if not any(glob.glob(name, root_dir=os.path.join(root, base)) for base in ("", os.path.dirname(path)))
            and not fnmatch.filter(c_names, name)]


@check
def architecture_names_every_source_directory(root, paths):
    if "ARCHITECTURE.md" not in paths and not any(map(is_product_c, paths)):
        return []
    text = read(root, "ARCHITECTURE.md")
    return [f"ARCHITECTURE.md: describe `{directory}/` in the section on the source tree"
            for directory in sorted({os.path.dirname(path) for path in product_sources(root)}) if f"`{directory}/`" not in text]


@check
def tables_in_documents_have_the_columns_of_the_command(root, paths):
    """A line of two or more headers in capitals, as `holdfast` prints them."""
    sources = glob.glob(os.path.join(root, "cli", "**", "*.c"), recursive=True)
    code = [read(root, source) for source in sources]
    columns = [re.findall(r'"([^"]*)"', found) for text in code for found in re.findall(r"headers\[\] = \{(.*?)\}", text, re.S)]
    columns += [re.findall(r'\{"([^"]*)"', found) for text in code for found in re.findall(r"\.columns = \{(.*?)\}\}", text, re.S)]
    return [f"{path}:{number}: no list of the command has these columns" for path in paths if path.endswith(".md")
            for number, line in enumerate(read(root, path).split("\n"), 1)
            if re.fullmatch(r"[A-Z][A-Z ]*[A-Z](  +[A-Z][A-Z ]*[A-Z])+", line) and re.split(r"  +", line) not in columns]


def long_functions(root, paths):
    """Listed for discussion. A body is what stands between a brace in column 0 and the next one."""
    for path in filter(is_product_c, paths):
        start = None
        for number, line in enumerate(read(root, path).split("\n"), 1):
            if line == "{":
                start = number
            elif line == "}" and start:
                if number - start - 1 > rules.FUNCTION_LINES_MAX:
                    yield f"{path}:{start}: function of {number - start - 1} lines"
                start = None


PROXY = "pro" + "xy"  # in pieces, so that this file is not a finding itself

# Check -> a file that it must find fault with, and one that it must let pass. Each is (path, text),
# optionally followed by the path and text of a second file that exists but is not checked.
PLANTED = {
    "pure_folders_meet_no_outside_world": (
        ("store/a.c", "#include <time.h>\n"), ("store/a.c", "/* #include <time.h> */\n#include <string.h>\n")),
    "dependencies_point_one_way": (
        ("store/a.c", '#include "rpc/rpc.h"\n'), ("rpc/a.c", '#include "store/txn.h"\n')),
    "directories_have_no_include_cycle": (
        ("gc/a/a.c", '#include "gc/b.h"\n', "gc/b.c", '#include "gc/a/a.h"\n'),
        ("gc/a/a.c", '#include "gc/a/a.h"\n#include "gc/b.h"\n', "gc/b.c", '#include "base/a.h"\n')),
    "no_banned_function": (
        ("rpc/a.c", "    strcpy(a, b);\n"), ("rpc/a.c", '    gmtime_r(a, b); x->rand(); say("system(1)");\n')),
    "memory_comes_from_base": (
        ("cli/a.c", "    p = malloc(4);\n"), ("base/memory.c", "    p = malloc(4);\n")),
    "only_the_executor_deletes_user_files": (
        ("cli/a.c", "    unlink(path);\n"), ("cli/common/contexts.c", "    unlink(path);\n")),
    "log_values_are_quoted_by_the_log": (
        ("rpc/a.c", 'hf_log_info("a", "who=\\"%s\\"", who);\n'), ("rpc/a.c", 'hf_log_info("a", "who=%s then=\\"x\\"", hf_log_quote(who).text);\n')),
    "foreign_text_reaches_the_terminal_escaped": (
        ("cli/a.c", 'fprintf(cli->out, "%s", name);\n'), ("cli/a.c", 'hf_cli_print(cli->out, "%s", name);\nfputs("a, \\"b\\""\n"c", out);\n')),
    "c_is_formatted": (
        ("base/a.c", "int  f (void) {\n  return 1; }\n"), ("base/a.c", "int f(void)\n{\n    return 1;\n}\n")),
    "no_path_or_host_of_one_machine": (
        ("a.py", f"b = '{PROXY}.example.org'\n"),
        ("a.py", f"{PROXY}.requests.append(f'/var/lib/{{{PROXY}.to.port}}')\n")),
    "shell_parses": (("a", "#!/usr/bin/env bash\nif true; then\n"), ("a", "#!/bin/sh\ntrue\n")),
    "shell_has_no_known_trap": (("a", '#!/bin/sh\ncd "$1"\nrm -r x\n'), ("a", '#!/bin/sh\ncd "$1" || exit\n')),
    "python_is_in_order": (("a.py", "import os\n"), ("a.py", "def f():\n    pass\n")),
    "python_leaves_the_import_path_alone": (("a.py", "sys" + ".path.insert(0, '..')\n"), ("a.py", "from tests.lib import paths\n")),
    "typed_python_keeps_its_types": (
        ("a.py", "from __future__ import annotations\n\n\ndef f(a):\n    return a\n"), ("a.py", "def f(a):\n    return a\n")),
    "tables_in_documents_have_the_columns_of_the_command": (("a.md", "RULE   SINCE LAST\n"), ("a.md", "| RULE | AN ID |\nHTTP\n")),
    "paths_in_documents_exist": (
        ("a.md", "`gc/old/`\n", "gc/new/a.c", ""), ("a.md", "`gc/new/`, `gc/new/*.c`, `a.c`, `prod/orders`\n", "gc/new/a.c", "")),
    "architecture_names_every_source_directory": (
        ("ARCHITECTURE.md", "`gc/`\n", "gc/new/a.c", ""), ("ARCHITECTURE.md", "`gc/new/`\n", "gc/new/a.c", "")),
    "manual_pages_in_messages_exist": (
        ("cli/a.c", '"see docs/"\n"a.md#old-name"\n', "docs/a.md", "# New name\n"), ("cli/a.c", '"see docs/a.md#new-name"\n', "docs/a.md", "# New name\n")),
    "links_in_documents_lead_somewhere": (("a.md", "[x](b.md)\n"), ("a.md", "[x](a.md) [y](https://x.org)\n")),
}


def self_test():
    """One finding per check that misses its planted violation or finds one where there is none."""
    missed = []
    for function in CHECKS:
        for planted, should_find in zip(PLANTED[function.__name__], (True, False)):
            path, text = planted[:2]
            with tempfile.TemporaryDirectory() as root:
                for name, content in zip(planted[::2], planted[1::2]):
                    os.makedirs(os.path.join(root, os.path.dirname(name)), exist_ok=True)
                    with open(os.path.join(root, name), "w") as file:
                        file.write(content)
                with open(os.path.join(ROOT, ".clang-format")) as style, \
                        open(os.path.join(root, ".clang-format"), "w") as copy:
                    copy.write(style.read())
                found = function(root, [path])
            if bool(found) != should_find:
                missed.append(f"{function.__name__}: {'missed' if should_find else 'wrongly found'} in {text!r}")
    return missed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--self-test", action="store_true", help="first prove that the checks find something")
    parser.add_argument("files", nargs="*", metavar="FILE")
    options = parser.parse_args()
    paths = options.files
    if not paths:
        listed = run(["git", "-c", "safe.directory=*", "ls-files"], ROOT)
        paths = [path for path in listed.stdout.split("\n") if path and os.path.isfile(os.path.join(ROOT, path))]
        if not paths:
            sys.exit(f"lint: git lists no file: {listed.stderr.strip()}")
    results = Results("lint")
    verdicts = [(f.__name__, f(ROOT, paths)) for f in CHECKS if f.__name__ not in rules.PENDING]
    if options.self_test:
        verdicts.insert(0, ("planted_violations_are_found", self_test()))
        from tests.lint import wrong_deletion, wrong_include  # compiler runs, so only with the self-test
        verdicts.append(("a_wrong_include_does_not_compile", wrong_include.findings(ROOT)))
        verdicts.append(("a_deletion_outside_the_executor_does_not_compile", wrong_deletion.findings(ROOT)))
    for name, findings in verdicts:
        print(f"{'FAIL' if findings else 'ok  '} {name}")
        for finding in findings:
            print("     " + finding)
        results.add(name, not findings, "\n".join(findings))
    for note in long_functions(ROOT, paths):
        print("note " + note)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
