"""Claims move between two nodes. The ids in brackets are rules of docs/internals/csi.md,
docs/internals/protocol.md (P-) and docs/internals/reconciler.md (R-)."""

import socket
import ssl
import subprocess
import tempfile

from tests.kubernetes.cluster.support.moves_case import MovesCase
from tests.kubernetes.cluster.support.two_nodes_case import CHECK, WRITE
from tests.support import documents
from tools.testbed.cluster import objects
from tools.testbed.cluster.claim import Claim
from tools.testbed.cluster.fixture import VOLUME_GROUP, lvmd_yaml
from tools.testbed.cluster.fixtures import say
from tools.testbed.cluster.installation import THICK, THIN, THIN_XFS
from tools.testbed.cluster.logical_volume import LogicalVolume
from tools.testbed.cluster.moves import Move
from tools.testbed.cluster.objects import PATH

_MIB = 1 << 20
_MORE_CLASSES = f"""\
  - {{name: small, volume-group: {VOLUME_GROUP}, type: thin, spare-gb: 0,
      thin-pool: {{name: small, overprovision-ratio: 99}}}}
  - {{name: sectors, volume-group: vg4k, spare-gb: 0}}
"""


class Moves(MovesCase):
    def test_a_database_moves_away_and_back(self) -> None:
        """Encrypted, with limits and under load, by the commands of the guide. [C-MOVE-2, C-MOVE-3,
        C-MOVE-5, C-MOVE-8, R-MOVE-1, R-MOVE-3]"""
        for each in objects.storage_class(self.name, {"device-class": "thin", "write-iops": "9000"}, "key"):
            self.create(each)
        claim = self.start_database(self.name)
        before = claim.logical_volume()["spec"]

        self.addCleanup(self.uncordon, self.first)
        self.assertIn("Now run `kubectl drain", self.follow(
            documents.block("retire-node").replace('"$NODE"', '"$NODE" --yes'), NODE=self.first.name))
        self.await_commits(0)
        self.follow(documents.block("retire-drain"), NODE=self.first.name)
        self.check_database(claim, 1)
        self.uncordon(self.first)
        self.assertEqual(len(self.volumes(self.first)), 2)
        self.assertNotIn("PersistentVolume", self.first.node.shell("lvmctl export"))

        self.addCleanup(self.uncordon, self.second)
        manifest = documents.block("move-manifest").replace("shop", "default").replace("node-b", self.first.name)
        self.kubectl("create", "--filename=-", input=manifest)
        self.follow(documents.block("move-drain"), NODE=self.second.name)
        self.check_database(claim, 0)
        for field in ("encryption", "ioLimits", "size", "deviceClass"):
            self.assertEqual(claim.logical_volume()["spec"][field], before[field])
        self.assertIn("wiops=9000", self.first.node.shell(f"lvs -o tags {VOLUME_GROUP}/{claim.handle()}")
                      .replace(":", "=").replace("#3d", "="))
        self.in_pod("pg_amcheck --install-missing --heapallindexed", "db-0")
        self.kubectl("delete", "volumemoves", "--all")
        self.wait_for_volumes(self.first, claim.handle())
        self.wait_for_volumes(self.second)

    def check_database(self, claim: Claim, node: int) -> None:
        self.await_commits(node)
        claim.follow_move()
        self.assertEqual(self.pod("db-0")["spec"]["nodeName"], self.fixture.nodes[node].name)
        acknowledged = self.acknowledged(0) | self.acknowledged(1)
        self.assertEqual(acknowledged - set(self.sql("select id from t").split()), set())
        say(f"the database has all {len(acknowledged)} acknowledged commits")

    def test_a_power_cut_of_the_source_during_a_round(self) -> None:
        """The accepted copy has the previous round. [C-MOVE-3, C-MOVE-5, R-MOVE-1, P-MOVE-8]"""
        claim = self.start_database(THIN)
        old = claim.handle()
        self.sql("create table before as select generate_series(1, 20000) as id; create index on before (id)")
        acknowledged = self.acknowledged(0)
        move = self.move(claim, self.second, rateLimit="unlimited")
        move.wait("Synced")

        # One slow round has to copy all of this.
        self.second.reconciler.stop()
        move.change(rateLimit="1Mi")
        self.sql("update before set id = -id; checkpoint")
        self.in_pod(f"head -c 1048576 /dev/urandom >/tmp/mib; for i in $(seq 200); do cat /tmp/mib; done "
                    f">{PATH}/ballast; sync", "db-0")
        self.second.reconciler.start()
        [volume] = move.wait("Synced", holds=lambda status: status["totalBytes"] > 200 * _MIB
                             and status["bytesDone"] > 16 * _MIB)["volumes"]
        self.addCleanup(self.first.power_on)
        self.first.power_off()
        # QEMU's network answers keepalives for a machine that is off, so the stream stays open.
        move.wait("Copying", "has sent nothing")
        self.assertEqual(move.status()["volumes"][0]["copyTime"], volume["copyTime"])

        self.assertIn(volume["copyTime"], self.second.node.shell(self.advice(move, claim, "--complete --force")))
        self.follow(self.advice(move, claim, "delete pod"))
        self.assertEqual(move.wait("Done")["volumes"][0]["copyTime"], volume["copyTime"])
        self.await_commits(1)
        self.assertEqual(self.pod("db-0")["spec"]["nodeName"], self.second.name)
        self.in_pod(f"pg_amcheck --install-missing --heapallindexed && test ! -e {PATH}/ballast", "db-0")
        self.assertEqual(self.sql("select min(id), count(*) from before"), "1|20000")
        self.assertLessEqual(acknowledged, set(self.sql("select id from t").split()))

        self.kubectl("delete", "volumemove", move.name, "--wait=false")
        self.first.power_on()
        self.kubectl("wait", str(claim.object), "--for=jsonpath={.status.move.state}=Stopped", "--timeout=300s")
        move.wait("Done", "may be the newest copy")
        self.wait_for_volumes(self.first, old)
        self.follow(self.advice(move, claim, "lvmd.io/destroy"))
        self.wait_for_volumes(self.first)

    def test_a_kept_copy_gets_a_claim(self) -> None:
        """Its claim was deleted while the source did not answer. Once the copy has been usable, no
        move can remove it. [C-MOVE-4, R-MOVE-7]"""
        claim = self.raw_claim(THIN, 8, 4)
        expected = self.digest(self.first, claim.handle())
        self.hold_open(claim)
        move = self.move(claim, self.second)
        [volume] = move.wait("Synced")["volumes"]
        self.addCleanup(self.first.reconciler.start)
        self.first.reconciler.stop()
        claim.delete()
        move.wait("Failed", "its volume is lost")
        self.close()
        self.first.reconciler.start()
        self.wait_for_volumes(self.first)

        self.second.node.shell(self.advice(move, claim, "--complete --force"))
        self.kubectl("apply", "--filename=-", input=self.second.node.shell(self.advice(move, claim, "lvmctl export")))
        claim = Claim(self.fixture.plane, claim.name)
        self.wait_until_bound(claim)
        move.delete()
        name, handle = claim.read()["spec"]["volumeName"], volume["targetVolumeID"]
        self.assertEqual(self.kubectl("get", "pv", name, "--output=jsonpath={.spec.csi.volumeHandle}"), handle)

        claim.delete()
        self.kubectl("delete", "pv", name)
        copy = LogicalVolume(self.fixture.plane, volume["target"])
        copy.annotate("lvmd.io/spare-of", handle)
        copy.delete()
        self.eventually("the node refuses", lambda: "may have newer data" in str(copy.read()), copy.read)
        self.assertEqual(self.digest(self.second, handle), expected)
        copy.annotate("lvmd.io/destroy", handle)
        self.wait_for_volumes(self.second)

    def kill_everything(self) -> None:
        self.fixture.replica.kill_and_start()
        for node in self.fixture.nodes:
            node.reconciler.kill()
            node.node.run("systemctl kill -s KILL 'lvmd-transfer-*' lvmd.service")
            node.node.shell("systemctl reset-failed; systemctl restart lvmd.service")
            node.reconciler.start()

    def await_progress(self, move: Move, phase: str) -> None:
        before = move.status().get("bytesDone")
        move.wait(phase, holds=lambda status: status["bytesDone"] not in (0, before)
                  and "node " not in status["message"])

    def test_kills_and_power_cuts(self) -> None:
        """[C-MOVE-3, R-MOVE-2, R-MOVE-3, R-MOVE-4, P-MOVE-3]"""
        claim = self.raw_claim(THIN, 160, 128)
        self.hold_open(claim)
        self.cordon(self.first)
        move = self.move(claim, self.second, rateLimit="1Mi")
        self.await_progress(move, "Copying")
        self.assert_strangers_get_nothing(claim.logical_volume()["spec"]["moveTo"]["volumeID"])
        self.first.node.shell(f"ss --kill state established sport {self.first.move_port}")
        self.await_progress(move, "Copying")
        self.kill_everything()
        self.await_progress(move, "Copying")
        move.change(rateLimit="unlimited")
        move.wait("Synced")
        self.kill_everything()

        # The last round has to copy this.
        self.second.reconciler.stop()
        move.change(rateLimit="1Mi")
        self.scribble(claim, 100)
        expected = self.digest(self.first, claim.handle())
        self.close()
        self.second.reconciler.start()
        self.await_progress(move, "Sealed")
        self.kill_everything()
        for node in self.fixture.nodes:
            node.power_off()
        for node in self.fixture.nodes:
            node.power_on()
        self.assertEqual(self.first.node.shell(f"blockdev --getro /dev/{VOLUME_GROUP}/{claim.handle()}"), "1")
        self.await_progress(move, "Sealed")

        # The switch then waits for the reconciler of the source.
        self.fixture.replica.process.kill()
        target = LogicalVolume(self.fixture.plane, move.status()["volumes"][0]["target"])
        self.kubectl("patch", "logicalvolumes.topolvm.io", claim.volume_name, "--type=merge",
                     '--patch={"spec": {"moveTo": {"bytesPerSecond": 0}}}')
        self.kubectl("wait", str(target), "--for=jsonpath={.status.move.state}=Filled", "--timeout=300s")
        self.first.reconciler.kill()
        self.fixture.replica.start()
        move.wait("Switching", "to retire the old")
        self.first.reconciler.start()
        self.kill_everything()
        move.wait("Done")
        claim.follow_move()
        self.assertEqual(self.digest(self.second, claim.handle()), expected)
        self.wait_for_volumes(self.second, claim.handle())
        self.assertNotIn("round", self.first.node.shell(f"lvs -o tags {VOLUME_GROUP}"))

    def assert_strangers_get_nothing(self, move_id: str) -> None:
        """Neither without a certificate, nor with another one."""
        with tempfile.NamedTemporaryFile() as pem:
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/",
                            "-keyout", pem.name, "-out", pem.name], check=True, capture_output=True)
            for has_certificate in (False, True):
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
                if has_certificate:
                    context.load_cert_chain(pem.name)
                with (self.assertRaisesRegex(ssl.SSLError, "(?i)certificate"),
                      context.wrap_socket(socket.create_connection(("127.0.0.1", self.first.move_port), 60),
                                          server_hostname=move_id) as stream):
                    stream.recv(1)

    def test_cancellations(self) -> None:
        """Of a running round, of a queued one, and while sealed. Then the thick volume moves into a
        thin class. [C-MOVE-4, R-MOVE-4, R-MOVE-5]"""
        thin, thick = self.raw_claim(THIN, 64, 48), self.raw_claim(THICK, 48, 48, "-thick")
        self.hold_open(thin)
        self.cordon(self.first)
        copying = self.move(thin, self.second, "-copying", rateLimit="1Mi")
        self.await_progress(copying, "Copying")
        small = self.raw_claim(THIN, 8, 1, "-small")
        queued = self.move(small, self.second, "-queued")
        queued.wait("Copying", "has copied other volumes", lambda status: "lastProgressTime" not in status)
        for move in (queued, copying):
            move.change(cancel=True)
            move.wait("Cancelled")

        expected = self.digest(self.first, thick.handle())
        sealed = self.move(thick, self.second, "-sealed", rateLimit="1Mi")
        self.await_progress(sealed, "Sealed")
        self.assertEqual(sealed.status()["downtime"], "FollowsSize")
        self.second.reconciler.kill()
        sealed.change(cancel=True)
        sealed.wait("Cancelled")
        self.assertEqual(self.first.node.shell(f"blockdev --getro /dev/{VOLUME_GROUP}/{thick.handle()}"), "0")
        self.second.reconciler.start()
        self.wait_for_volumes(self.first, thin.handle(), thick.handle(), small.handle())
        self.wait_for_volumes(self.second)
        self.move(thick, self.second, deviceClass="thin").wait("Done")
        thick.follow_move()
        self.assertEqual(self.digest(self.second, thick.handle()), expected)

    def test_unfit_and_full_targets(self) -> None:
        """[C-MOVE-1, R-MOVE-4, P-MOVE-7]"""
        there = self.second.node
        there.shell(f"lvcreate -qy --type thin-pool -L 32M -n small {VOLUME_GROUP}; truncate -s 128M /run/disk4k; "
                    "vgcreate -q vg4k $(losetup --find --show --sector-size 4096 /run/disk4k)")
        self.addCleanup(there.shell, f"lvremove -qfy {VOLUME_GROUP}/small; vgremove -qf vg4k")
        self.addCleanup(self.configure, "")
        self.configure(_MORE_CLASSES)
        self.kubectl("wait", f"node/{self.second.name}", "--timeout=300s",
                     r"--for=jsonpath={.metadata.annotations.capacity\.topolvm\.io/sectors}")
        claim = self.raw_claim(THIN, 64, 40)
        expected = self.digest(self.first, claim.handle())
        self.cordon(self.first)
        self.move(claim, self.second, "-sectors", deviceClass="sectors").wait("Failed", "sectors of 4096")
        self.move(claim, self.second, "-small", deviceClass="small").wait("Failed", "has room for")

        there.shell(f"lvextend -q -L 64M {VOLUME_GROUP}/small")
        move = self.move(claim, self.second, deviceClass="small", rateLimit="1Mi")
        self.await_progress(move, "Copying")
        there.shell(f"lvcreate -qy -V 64M -n filler -T {VOLUME_GROUP}/small; "
                    f"dd if=/dev/zero of=/dev/{VOLUME_GROUP}/filler bs=1M count=28 oflag=direct")
        move.change(rateLimit="4Mi")
        move.wait("Copying", "% full")
        there.shell(f"lvremove -qfy {VOLUME_GROUP}/filler")
        move.wait("Done")
        claim.follow_move()
        self.assertEqual(self.digest(self.second, claim.handle()), expected)

    def configure(self, classes: str) -> None:
        self.second.node.write("/etc/topolvm/lvmd.yaml", lvmd_yaml(self.second.name) + classes)
        self.second.node.shell("systemctl reload lvmd.service")

    def test_a_copy_follows_its_pod(self) -> None:
        """With a new claim on the other node, and in another class beside its mounted source.
        [C-COPY-1]"""
        for name in ("thin", "thick"):
            [made] = objects.storage_class(f"{self.name}-{name}", {"device-class": name, "allow-full-copy": "true"})
            made["parameters"]["csi.storage.k8s.io/fstype"] = "xfs"
            self.create(made)
        source = self.make_claim(THIN_XFS, "300Mi")
        self.cordon(self.second)
        self.start(source, WRITE)
        self.wait_for_pod(source.name)
        sums = self.write(source.name)
        beside = self.make_claim(f"{self.name}-thick", "300Mi", "-beside", objects.of_claim(source.name))
        self.start(beside, CHECK)
        self.wait_for_pod(beside.name)
        self.assert_has(beside.name, sums)

        self.create(objects.snapshot(self.name, source.name))
        snapshot = self.wait_for_snapshot(self.name)["status"]["snapshotHandle"]
        self.uncordon(self.second)
        self.cordon(self.first)
        copy = self.make_claim(f"{self.name}-thin", "400Mi", "-copy", objects.of_snapshot(self.name))
        cache = self.make_claim(THIN, "32Mi", "-cache")
        self.run_pod(objects.pod(copy.name, CHECK, {PATH: copy.name, "/cache": cache.name}))
        self.assert_has(copy.name, sums)
        self.assert_is_on(copy, self.second)
        self.assertGreater(int(self.in_pod(f"df -Pm {PATH} | tail -1", copy.name).split()[1]), 300)
        self.wait_for_volumes(self.first, source.handle(), beside.handle(), snapshot)
