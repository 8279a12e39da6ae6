"""A disk gets a directory as a whole, while another process replaces it."""

import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

from . import disks


class ReplaceTreeTest(unittest.TestCase):
    def test_a_tree_is_replaced_after_it_was_read(self) -> None:
        parent = Path(self.enterContext(tempfile.TemporaryDirectory()))
        tree, new = parent / "tree", parent / "new"
        for directory in (tree, new):
            directory.mkdir()
            (directory / "version").write_text(directory.name)
        replacing = threading.Thread(target=disks.replace_tree, args=(tree, new))

        def mke2fs(*_: object) -> None:
            replacing.start()
            replacing.join(0.2)
            self.assertEqual((tree / "version").read_text(), "tree")

        with mock.patch.object(disks, "_checked", mke2fs):
            disks.make_filled(parent / "disk", 1 << 20, tree)
        replacing.join()
        self.assertEqual((tree / "version").read_text(), "new")
