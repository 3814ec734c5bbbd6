"""Tries what an installed package offers beyond `test_course.py`. A release runs both on every system.

    python tests/portable/test_package.py PROGRAM [OPTIONS AND TESTS OF unittest]
"""

import shutil
import signal
import unittest

from test_course import IS_WINDOWS, ROOT, TIMEOUT_S, Learner, press_ctrl_c


class LabFolders(Learner):
    """Has a test for each lab: its solutions pass, and its starters and wrong solutions fail."""

    def check(self, lab: str) -> None:
        shutil.copytree(ROOT / "course" / "labs", self.folder / "labs")
        self.archipel(f"lab check labs/{lab}")


for manifest in (ROOT / "course" / "labs").glob("*/manifest.toml"):
    lab_name = manifest.parent.name
    setattr(LabFolders, f"test_{lab_name}", lambda self, lab=lab_name: self.check(lab))


class Servers(Learner):
    def test_containers_get_the_program_for_linux(self) -> None:
        self.archipel("learn --compose linux")
        self.assertEqual((self.folder / "linux" / ".archipel" / "archipel").read_bytes()[:4], b"\x7fELF")

    @unittest.skipIf(IS_WINDOWS, "Windows has no servers")
    def test_a_cluster_stores_a_value(self) -> None:
        with self.started("up") as cluster:
            self.read_until(cluster, "All nodes are up")
            self.archipel("kv put greeting hello")
            self.assertEqual(self.archipel("kv get greeting"), "hello\n")
            press_ctrl_c(cluster)
            self.assertEqual(cluster.wait(TIMEOUT_S), 0)


if __name__ == "__main__":
    # A job in the background of a shell ignores Ctrl-C, and its children would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    unittest.main()
