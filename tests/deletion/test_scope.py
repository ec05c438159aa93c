"""A command deletes only from the store that was meant, and reads the roots of everything that it can reach."""
from tests.deletion.clock import DAY
from tests.deletion.scenario import JOB_A
from tests.deletion.test_imports import ImportScenario


class BothStores(ImportScenario):
    def setUp(self):
        super().setUp()
        self.suspended_on(self.zookeeper)
        self.prepare(*self.import_(self.zookeeper, self.kubernetes))
        self.options = *self.zookeeper.options, "--kubernetes", "--standalone", "--no-rest"
        self.prepare("orphans", "list", *self.options)
        self.wait(DAY)

    def test_name_in_both_stores_is_refused(self):
        for command in "explain", "clean":
            self.refuse("/orders", "orphans", command, "orders", *self.options)
        self.assert_recoverable(self.kubernetes)
        self.assert_recoverable(self.zookeeper)

    def test_leading_slash_selects_zookeeper(self):
        self.succeed("orphans", "clean", "/orders", *self.options)
        self.check(JOB_A not in self.zookeeper.jobs("orders"), "the znodes were not deleted")
        self.refuse("no HA metadata", "orphans", "clean", "/orders", *self.options)
        self.assert_recoverable(self.kubernetes)
