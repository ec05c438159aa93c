"""Checks, without running a guide, that the suite `guides` executes every page of docs/guides."""
import unittest

from tests import profiles, table
from tests.guides import follow, markdown, worlds


class Coverage(unittest.TestCase):
    def test_every_guide_has_an_environment_and_commands(self):
        pages = {path.stem: path for path in follow.GUIDES.glob("*.md") if path.name != "README.md"}
        self.assertEqual(set(pages), set(worlds.PAGES), "add the guide to WORLDS in tests/guides/worlds.py")
        for path in pages.values():
            self.assertTrue([block for block in markdown.blocks(path.read_text("utf-8")) if not block.yours], f"{path.name} has no commands")

    def test_the_long_profile_runs_every_guide(self):
        suite = next(suite for suite in table.SUITES if suite.name == "guides")
        self.assertIn("--all", [word.format(**profiles.values("long", 0)) for word in suite.command])
        named = [word for suite in table.SUITES if "tests.guides.follow" in suite.command for word in suite.command if word in worlds.WORLDS]
        self.assertEqual(sorted(follow.default_guides(everything=True) + named), sorted(worlds.WORLDS))

    def test_five_commands_lead_to_a_protected_job_on_kubernetes(self):
        blocks = markdown.blocks((follow.GUIDES / "flink-native-kubernetes.md").read_text("utf-8"))
        self.assertEqual(sum(markdown.commands(block.code) for block in blocks if block.step < "4."), 5)
