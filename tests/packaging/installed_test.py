#!/usr/bin/python3
"""Installs a build, or unpacks the Debian package, in a temporary folder. Then uses it from an empty folder."""

import argparse
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True

from support import browser, links  # noqa: E402
from support.console_blocks import Shell, commands_of  # noqa: E402
from support.property_cases import PASSING_PARAMS  # noqa: E402

NAME = "uncommitted_tail_returns"
NAMES = sorted(file.stem for file in ROOT.glob("scenarios/*.toml"))
FALSE = '[[expect]]\nalways = "1 == 2"\n'
# The example property runs for minutes under a sanitizer. In other builds, meson's timeout ends the test sooner.
EXAMPLE_SECONDS = 1800


def write_scenario(file, seed, more=""):
    file = pathlib.Path(file)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(f'version = 1\nname = "mine"\nseed = {seed}\nduration = "1s"\n{more}')


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tree = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        unpack = ["dpkg-deb", "--extract", ARGUMENTS.package]
        install = ["meson", "install", "-C", ARGUMENTS.build, "--quiet", "--no-rebuild", "--destdir"]
        subprocess.run([*(unpack if ARGUMENTS.package else install), cls.tree], check=True)
        for folder in list(cls.tree.rglob("share/doc")):
            shutil.rmtree(folder)  # as in most container images
        [cls.program] = cls.tree.rglob("vesper-sim")
        [cls.scenarios] = cls.tree.rglob("scenarios")
        [description] = cls.tree.rglob("vesper-property.pc")
        os.environ.update(PATH=f"{cls.program.parent}:{os.environ['PATH']}", PKG_CONFIG_PATH=str(description.parent),
                          RC_PARAMS=PASSING_PARAMS)

    def setUp(self):
        os.chdir(self.enterContext(tempfile.TemporaryDirectory()))
        self.addCleanup(os.chdir, ROOT)

    def sim(self, *words, status=0, program="vesper-sim"):
        done = subprocess.run([program, *words], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done)
        return done

    def listed(self, *words, **options):
        return [tuple(line.split(maxsplit=1)) for line in self.sim("list", *words, **options).stdout.splitlines()]

    def other_installation(self):
        """Makes a second installation, and returns its vesper-sim. The installation's only scenario fails, and its path
        needs quotes in a shell."""
        top = pathlib.Path("it's moved")
        program = top / self.program.relative_to(self.tree)
        program.parent.mkdir(parents=True)
        shutil.copy(self.program, program)
        write_scenario(top / self.scenarios.relative_to(self.tree) / f"{NAME}.toml", 9, FALSE)
        return program

    def test_the_first_steps_of_the_manual(self):
        [file] = self.tree.rglob("vesper-sim.1*")
        man_page = subprocess.check_output(["zcat", "--force", file], text=True).replace("\\-", "-")
        control = (ROOT / "apps/packaging/debian/control").read_text()
        suggested = re.search(r"Suggests:(.*(?:\n .*)*)", control)[1].replace(",", " ").split()
        with Shell(".") as shell:
            for command in commands_of(self.scenarios.parent / "apps/manual/simulate/examples.md", "shell-session"):
                self.assertIn(command.text, man_page)
                if packages := command.text.partition("apt-get install -y")[2].split():
                    self.assertLessEqual(set(packages), set(suggested))
                    continue
                command.text = re.sub(r"^c\+\+", shlex.join(ARGUMENTS.compiler), command.text)
                shell.run(command, EXAMPLE_SECONDS)
        self.assertLessEqual({"lock", "lock.html"}, set(os.listdir()))
        if ARGUMENTS.package:
            self.assertTrue(browser.PROGRAM, "run apps/install-packages browser")
            with browser.Browser() as tab:
                browser.check_picture(tab, "lock.html")

    def test_every_link_of_the_manual_has_its_target(self):
        self.assertTrue((self.scenarios.parent / "README.md").is_file())
        broken = [each for each in links.documents(self.scenarios.parent) if "the link" in each]
        self.assertEqual(broken, [], "add the file to install_data in meson.build")

    @unittest.skipUnless(shutil.which("cmark-gfm"), "there is no cmark-gfm: apps/install-packages build")
    def test_the_manual_is_also_one_page(self):
        file = self.scenarios.parent / "manual.html"
        self.assertEqual(links.one_page(file), [])
        contents, _, text = file.read_text().partition("</nav>")
        for page in ROOT.glob("apps/manual/*/*.md"):
            self.assertIn(f'href="#{page.parent.name}/{page.stem}"', contents)
        self.assertIn("<table>", text)
        self.assertNotIn("retry: vesperctl", text)  # from the comments for tests

    @unittest.skipUnless(shutil.which("cmark-gfm") and browser.PROGRAM, "apps/install-packages build browser")
    def test_the_one_page_fits_a_phone_and_a_desktop(self):
        too_wide = ("[document.documentElement, ...document.querySelectorAll('pre')]"
                    ".filter(each => each.scrollWidth > each.clientWidth).map(each => each.innerText.slice(0, 80))")
        with browser.Browser() as tab:
            tab.call("Page.navigate", url=(self.scenarios.parent / "manual.html").as_uri())
            browser.wait_until(lambda: tab.value("document.title && document.readyState") == "complete")
            for width, is_open in ((1400, True), (360, False)):
                tab.resize(width, 800)
                browser.wait_until(lambda wanted=is_open: tab.value("contents.open") == wanted)
                self.assertEqual(tab.value(too_wide), [], width)
            tab.click("#contents > summary")
            self.assertTrue(tab.value("contents.open"))
            tab.click("nav a[href='#start/install']")
            self.assertEqual(tab.value("[location.hash, contents.open]"), ["#start/install", False])

    def test_list_has_one_line_for_each(self):
        self.assertEqual([name for name, _ in self.listed("--all")], NAMES)
        self.assertEqual(list(dict(self.listed("INCIDENT_"))), [name for name in NAMES if "incident_" in name])
        self.assertIn("no scenario has this", self.sim("list", "zebra", status=2).stderr)

    def test_every_command_finds_a_name(self):
        for words in (["run"], ["trail"], ["verify"], ["hunt", "--seeds", "4..4", "--shard", "0/1", "--out", "shard"]):
            self.sim(*words, NAME)
        self.sim("merge", "shard", "--shrink")
        self.sim("shrink", NAME, "--out", "small.toml", program=self.other_installation(), status=1)
        self.sim("run", "small", status=1)

    def test_the_engines_are_installed_and_find_the_simulator(self):
        engines = self.scenarios.parent / "apps/engines"
        self.assertEqual(sorted(os.listdir(engines)), sorted(os.listdir(ROOT / "apps/engines")))
        self.assertIn("SHARDS RESULTS", self.sim(program=engines / "hunt-parallel", status=2).stderr)
        self.sim("SLURM_ARRAY_TASK_ID=0", engines / "hunt-slurm", "1", "results", NAME, "--seeds=4..4", program="env")
        self.assertIn("seeds=1 failures=0", self.sim("merge", "results").stdout)

    def test_a_link_and_the_build_folder(self):
        os.symlink(self.program, "link")
        self.assertIn(str(self.scenarios), self.sim("list", program="./link").stderr)
        if ARGUMENTS.build:
            built = f"{ARGUMENTS.build}/apps/vesper-sim"
            self.assertIn(str(ROOT / "scenarios"), self.sim("list", program=built).stderr)

    def test_own_files_win_and_hide_no_others(self):
        for seed, file in enumerate((f"scenarios/{NAME}.toml", f"{NAME}.toml", NAME), 100):
            write_scenario(file, seed)
            self.assertIn(f"seed={seed} ", self.sim("run", NAME).stdout)
        self.assertEqual(re.findall(r"PASS .* seed=(\d+)", self.sim("run", "--all").stdout), ["100"])
        self.sim("run", "incident_paused_lock_holder")
        pathlib.Path("scenarios/broken.toml").write_text("[")
        listed = self.listed("--all")
        self.assertEqual(len(listed), len(NAMES) + 1)
        self.assertIn((NAME, "mine"), listed)
        self.assertIn("scenarios/broken.toml:1:", dict(listed)["broken"])

    def test_a_wrong_name_gets_a_suggestion(self):
        for typed, meant in (("uncomitted_tail_return", NAME), (f"scenarios/{NAME}.toml", NAME),
                             ("partial_switch", "incident_partial_switch")):
            self.assertIn(f"did you mean '{meant}'?", self.sim("run", typed, status=2).stderr)

    def test_replay_lines_repeat_the_failure(self):
        program = self.other_installation()
        write_scenario("my file.toml", 1, FALSE)
        for words in (["run", "--all"], ["run", NAME], ["hunt", "my file", "--seeds", "3..3"]):
            first = self.sim(*words, program=program, status=1).stdout
            again = self.sim(*shlex.split(re.search("replay: vesper-sim (.*)", first)[1]), program=program, status=1)
            self.assertIn(re.search("FAIL .*", again.stdout)[0], first)

    def test_serve_finds_a_blind_retry(self):
        pathlib.Path("once.toml").write_text('version = 1\nname = "once"\n[[expect]]\nnever = "version(a) > 1"\n')
        retry = ["--", "sh", "-c", "until etcdctl put a 1; do sleep 0.1; done"]
        self.sim("serve", "once.toml", "--no-faults", *retry)
        found = self.sim("serve", "once.toml", "--seeds", "1..40", "--html", "once.html", *retry, status=1).stdout
        self.assertIn("with 1 of", found)
        self.sim(*shlex.split(re.search("rerun: vesper-sim (.*)", found)[1]), status=1)
        recording, its_hash = re.search("recording: (.*)", found)[1].split()
        self.assertIn(its_hash, self.sim("replay", recording).stdout)
        if ARGUMENTS.package:
            with browser.Browser() as tab:
                browser.check_picture(tab, "once.html")

    def test_verify_gives_both_programs_the_same_file(self):
        self.assertIn("SAME", self.sim("verify", NAME, "--against", self.other_installation()).stdout)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--build", type=os.path.abspath, metavar="DIR")
    source.add_argument("--package", type=os.path.abspath, metavar="FILE")
    parser.add_argument("compiler", nargs="*", default=["c++"])
    ARGUMENTS = parser.parse_args()
    unittest.main(argv=sys.argv[:1], warnings="ignore")
