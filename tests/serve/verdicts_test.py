#!/usr/bin/python3
"""The exit status of vesper-sim serve: 0 only if all was checked, and 1 only for a failure that counts."""

import glob
import pathlib
from xml.etree import ElementTree

from command_test import A, B, C, ServeCase, lose_replies, main, read, scenario, shell

LOST_REPLIES = ["--faults", "lose_reply", "--longest-fault", "100ms"]


def problems(file):
    return [each.tag for each in ElementTree.parse(file).iter() if each.tag in ("error", "failure", "skipped")]


class Verdicts(ServeCase):
    def test_a_fault_that_never_fires_leaves_no_verdict_unless_it_is_optional(self):
        text = self.serve(scenario(lose_replies("b")), "--junit", "a.xml", *shell(A), status=3)
        self.assertRegex(text, r"(?s)^UNDECIDED .*never fired: .*\(line 5\).*optional = true")
        self.assertEqual(problems("a.xml"), ["error"])
        self.serve(scenario(lose_replies("b") + "optional = true\n"), *shell(A))

    def test_a_search_in_which_no_fault_acts_has_no_verdict(self):
        text = self.serve("--faults", "compact", "--seeds", "1..2", *shell(A), status=3)
        self.assertIn("no planned fault has acted", text)

    def test_a_saved_failure_is_run_until_its_fault_acts(self):
        pathlib.Path("saved.toml").write_text('written_by = "0.7.0"\n' + read(scenario(lose_replies("b"))))
        text = self.serve("saved.toml", *shell(f"{A}; mkdir first || {B}"), status=1)
        self.assertEqual(text.count("running the command again"), 1)
        self.assertEqual(self.serve("saved.toml", *shell(A), status=3).count("running the command again"), 4)

    def test_the_reduction_keeps_the_message(self):
        script = f"{A} || twice=1; {B} || said='no report'; "
        script += "[ $twice ] && said='sent twice'; echo $said; [ -z \"$said\" ]"
        self.assertIn("sent twice", self.serve(scenario(lose_replies("ab")), *shell(script), status=1))
        [saved] = glob.glob("vesper-failures/*.toml")
        self.assertIn('key = "a"', read(saved))
        self.assertNotIn('key = "b"', read(saved))

    def test_an_accepted_failure_hides_no_other(self):
        known = f"{A} || {{ echo the old bug 7; exit 1; }}; "
        words = [*LOST_REPLIES, "--accept", "old bug", "--junit", "a.xml"]
        text = self.serve(*words, "--seeds", "1..2", *shell(known))
        self.assertRegex(text, r"(?s)ACCEPTED .* failures=0 .* accepted=2 tried=1/1 limit=plan\n$")
        self.assertEqual(problems("a.xml"), ["skipped"] * 2)
        other = f"{B} || {{ echo a new bug; exit 1; }}; "
        self.assertRegex(self.serve(*words, *shell(other + known), status=1), "(?s)a new bug.* limit=failure\n$")

    def test_only_the_words_of_the_program_are_accepted(self):
        def serve(text, script, status, more=""):
            self.serve(scenario(lose_replies("a") + more), "--accept", text, "--shrink-seconds", "0", *script,
                       status=status)

        post = "curl -s -o /dev/null $VESPER_CONTROL/"
        serve("status 503", shell(f"{A} || {{ echo sent twice; exit 1; }}"), 1)
        serve("status 503", shell(f"{A} || {{ echo got status 503; exit 1; }}"), 0)
        serve("ended the command", shell(f"{A}; kill $$"), 1)
        serve("left out", shell(f"{post}test -d old; {A}; {post}fail -d {'x' * 5000}"), 1)
        hang = [scenario(lose_replies("a")), "--timeout", "3", "--shrink-seconds", "0",
                *shell(f"{post}test -d old; {A}; sleep 99")]
        hanging = [self.start("--accept", text, *hang) for text in ("still ran", "old")]
        self.assertEqual([each.wait() for each in hanging], [1, 0])
        for text in "version", "old bug":  # no text accepts a broken expectation
            serve(text, shell(f"echo old bug; {A}; {B}; sleep 99"), 1, '[[expect]]\nnever = "version(b) > 0"\n')

    def test_an_accepted_test_hides_no_broken_expectation(self):
        post = "curl -s --noproxy '*' $VESPER_CONTROL/"
        script = shell(f"{post}test -d old; {A} || {post}fail -d 'old bug'; {B}; sleep 0.3")
        self.assertIn("ACCEPTED ", self.serve(scenario(lose_replies("a")), "--accept", "old bug", *script))
        strict = scenario(lose_replies("a") + '[[expect]]\nnever = "version(b) > 0"\n')
        self.serve(strict, "--accept", "old bug", "--shrink-seconds", "0", *script, status=1)

    def test_a_program_that_retries_is_not_advised_to_expect_no_errors(self):
        script = f"{C} || {{ {C}; echo etcdserver: the count is wrong; exit 1; }}"
        text = self.serve(*LOST_REPLIES, "--shrink-seconds", "0", *shell(script), status=1)
        self.assertNotIn("--no-errors", text)
        self.assertIn("repeated_errors=0", text)


if __name__ == "__main__":
    main()
