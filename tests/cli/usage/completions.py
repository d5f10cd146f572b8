#!/usr/bin/env python3
# ctest: slow
"""What bash, zsh and fish offer on a line, asked of the shells themselves on a terminal of their
own, and what becomes of the line when TAB is pressed: the same in all three."""

import os
import pty
import re
import select
import shutil
import signal
import subprocess
import sys
import tempfile
import time

SPOOL = os.path.abspath(os.environ["SPOOL"])
SOURCE = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
PATIENCE_S = 60
failures = []


def check(what, want, got):
    if want != got:
        failures.append(what)
        print(f"FAIL: {what}\n  wanted {want!r}\n  got    {got!r}", flush=True)


class Shell:
    """A shell on a terminal. Its own file of settings loads the completion and makes a key press
    leave what was offered in the file `offers`."""

    def __init__(self, place):
        self.place = place
        self.offers = os.path.join(place.dir, self.name + ".offers")
        self.shown = os.path.join(place.dir, self.name + ".shown")
        self.pid, self.terminal = pty.fork()
        if self.pid == 0:
            try:
                env = dict(place.env, OFFERS=self.offers, SHOWN=self.shown)
                os.chdir(place.work)
                os.execvpe(self.command[0], self.command, env)
            finally:
                os._exit(127)
        self.heard = ""
        self.until_heard("READY>")
        for line in self.settings(os.path.join(SOURCE, "completions")):
            self.type(line + "\r")
        self.type("echo set''tings read\r")
        self.until_heard("settings read")

    def until_heard(self, text, patience=PATIENCE_S):
        end = time.monotonic() + patience
        while text not in self.heard:
            if not self.listen(0.1) and time.monotonic() > end:
                raise RuntimeError(f"{self.name} does not say {text!r}: {self.heard[-600:]!r}")
        self.heard = self.heard.split(text, 1)[1]

    def listen(self, seconds):
        if not select.select([self.terminal], [], [], seconds)[0]:
            return False
        try:
            self.heard += os.read(self.terminal, 65536).decode("utf-8", "replace")
        except OSError as e:
            raise RuntimeError(f"{self.name} has ended: {self.heard[-600:]!r}") from e
        return True

    def type(self, text):
        os.write(self.terminal, text.encode())

    def wait_for(self, path):
        end = time.monotonic() + PATIENCE_S
        while not os.path.exists(path):
            self.listen(0.02)
            if time.monotonic() > end:
                raise RuntimeError(f"{self.name}: no {path}: {self.heard[-600:]!r}")
        with open(path, encoding="utf-8") as f:
            text = f.read()
        os.unlink(path)
        return text

    def offered(self, line):
        """Whole words, in order."""
        self.type(line + "\t")
        text = self.wait_for(self.offers)
        self.type("\x15")  # empties the line
        current = re.search(r"\S*$", line).group()
        return sorted({self.whole(current, w) for w in text.splitlines() if w})

    def whole(self, current, word):
        return word

    def pressed(self, line):
        """The words of the line after TAB, the blank behind the last one as a word '_'."""
        self.type(line + "\t")
        time.sleep(0.2)
        self.type("_\x01show \r")
        words = self.wait_for(self.shown).splitlines()
        if os.path.exists(self.offers):
            os.unlink(self.offers)
        return words

    def close(self):
        os.kill(self.pid, signal.SIGKILL)
        os.waitpid(self.pid, 0)
        os.close(self.terminal)


class Bash(Shell):
    name = "bash"
    command = ["bash", "--norc", "--noprofile", "-i"]

    def settings(self, directory):
        return [
            f"source {directory}/spool.bash",
            '_dump() { _spool "$@"; printf "%s\\n" "${COMPREPLY[@]}" >$OFFERS.new;'
            " mv $OFFERS.new $OFFERS; }",
            "complete -F _dump spool",
            "bind 'set bell-style none'; bind 'set completion-query-items 0'",
            "bind 'set page-completions off'",
        ]

    def whole(self, current, word):
        return current[: max(current.rfind("="), current.rfind(":")) + 1] + word


class Zsh(Shell):
    name = "zsh"
    command = ["zsh", "-f", "-i"]

    def settings(self, directory):
        return [
            "PS1='READY>'; bindkey -e; unsetopt beep; LISTMAX=1000000",
            f"fpath=({directory} $fpath); autoload -Uz compinit; compinit -u -D",
            "compadd() { local -a hits; (( ${@[(I)-[AODE]*]} )) || {"
            ' builtin compadd -A hits "$@"; print -rl -- $IPREFIX${^hits} >>$OFFERS.new; };'
            ' builtin compadd "$@" }',
            '_dump() { : >$OFFERS.new; _spool "$@"; local r=$?; mv $OFFERS.new $OFFERS; return $r }',
            "compdef _dump spool",
            "zstyle ':completion:*' completer _complete",
        ]


class Fish(Shell):
    name = "fish"
    command = ["fish", "--no-config", "-i", "-C", "function fish_prompt; echo 'READY>'; end"]

    def settings(self, directory):
        return [f"source {directory}/spool.fish"]

    def offered(self, line):
        code = f"source {SOURCE}/completions/spool.fish; complete -C $argv[1]"
        done = subprocess.run(
            ["fish", "--no-config", "-c", code, line],
            env=self.place.env,
            cwd=self.place.work,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
        )
        check(f"fish, stderr: {line}", "", done.stderr)
        return sorted({w.split("\t")[0] for w in done.stdout.splitlines()})


class Place:
    """Directories of topics, and a home of nobody."""

    def __init__(self, top):
        self.dir = top
        self.work = os.path.join(top, "work")
        for name in ("bin", "home", "work", "work/sub dir", "log", "work/my logs", "work/subway"):
            os.makedirs(os.path.join(top, name))
        with open(os.path.join(self.work, "subset.txt"), "w", encoding="utf-8"):
            pass
        os.symlink(SPOOL, os.path.join(top, "bin", "spool"))
        show = os.path.join(top, "bin", "show")
        with open(show, "w", encoding="utf-8") as f:
            f.write('#!/bin/sh\nprintf "%s\\n" "$@" >"$SHOWN.new"\nmv "$SHOWN.new" "$SHOWN"\n')
        os.chmod(show, 0o755)
        keep = ("ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS", "TMPDIR")
        self.env = {k: os.environ[k] for k in keep if k in os.environ}
        self.env.update(
            PATH=os.path.join(top, "bin") + ":" + os.environ["PATH"],
            HOME=os.path.join(top, "home"),
            SPOOL_DIR=os.path.join(top, "log"),
            TERM="xterm",
            LC_ALL="C.UTF-8",
            PS1="READY>",
            COLUMNS="200",
            MINE=os.path.join(self.work, "my logs"),
        )
        self.spool("topics", "create", "events", "-p", "12")
        self.spool("topics", "create", "audit.log", "audit-2", "UPPER_case")
        self.spool("produce", "events", "--value", "x")
        for group in GROUPS:
            self.spool("consume", "events", "-g", group)
        self.spool("-d", os.path.join(self.work, "my logs"), "topics", "create", "elsewhere")
        self.spool("-d", os.path.join(self.work, "odd"), "topics", "create", "--", "-x", "--", "x")
        self.spool("-d", os.path.join(top, "home", "own"), "topics", "create", "home")

    def spool(self, *args):
        subprocess.run(["spool", *args], env=self.env, check=True, stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL)

    def tree(self):
        return sorted(
            (os.path.join(d, n), os.lstat(os.path.join(d, n)).st_mtime_ns)
            for d, dirs, files in os.walk(self.env["SPOOL_DIR"])
            for n in dirs + files + ["."]
        )


GROUPS = ["my group", "it's:a=$x", "plain"]
TOPICS = ["UPPER_case", "audit-2", "audit.log", "events"]
CODECS = ["gzip", "lz4", "none", "snappy", "zstd"]

# What all three offer: the line in front of the cursor, the words that fit.
OFFERS = [
    ("spool prod", ["produce"]),
    ("spool -q cons", ["consume"]),
    ("spool --color=auto cons", ["consume"]),
    ("spool topics cr", ["create"]),
    ("spool topics -q descr", ["describe"]),
    ("spool consume ", TOPICS),
    ("spool consume audit", ["audit-2", "audit.log"]),
    ("spool consume events audit.", ["audit.log"]),
    ("spool consume -t ", TOPICS),
    ("spool consume --topic=ev", ["--topic=events"]),
    ("spool -t UPP", ["UPPER_case"]),
    ("spool consume -- aud", ["audit-2", "audit.log"]),
    ("spool consume -tev", ["-tevents"]),
    ("spool topics describe events --int", ["--internal"]),
    ("spool -d odd consume ", ["x"]),
    ("spool -d odd consume -- -", ["--", "-x"]),
    ("spool -d odd consume --topic=-", ["--topic=--", "--topic=-x"]),
    ("spool topics describe ", TOPICS),
    ("spool topics create ", []),
    ("spool consume --value-schema reg", ["registry"]),
    ("spool consume --iso", ["--isolation-level"]),
    ("spool consume --isolation-level read_u", ["read_uncommitted"]),
    ("spool produce --compression ", CODECS),
    ("spool produce --compression=", ["--compression=" + c for c in CODECS]),
    ("spool produce -z", ["-z"]),
    ("spool produce -zz", ["-zzstd"]),
    ("spool produce --on-bad=s", ["--on-bad=skip", "--on-bad=stop"]),
    ("spool consume events -p 1", ["1", "10", "11"]),
    ("spool consume events --partition=0,1", [f"--partition=0,{n}" for n in (1, 10, 11)]),
    ("spool topics create t -c compression.ty", ["compression.type="]),
    ("spool topics create t --config=cleanup.policy=com", ["--config=cleanup.policy=compact"]),
    ("spool nonsense ", []),
    ("spool consume -d my\\ logs ", ["elsewhere"]),
    ("spool consume -d 'my logs' ", ["elsewhere"]),
    ('spool -d "my logs" consume -t ', ["elsewhere"]),
    ("spool --dir='my logs' consume ", ["elsewhere"]),
    ("spool -d ~/own consume ", ["home"]),
    ('spool -d "$MINE" consume ', ["elsewhere"]),
    ("spool -d $MINE consume els", ["elsewhere"]),
    ("spool -d /nowhere/at/all consume ", []),
    ("spool -d '$(touch spoilt)' consume ", []),
    ("spool -d $(touch spoilt) consume ", []),
    ("spool consume 2>/dev/null aud", ["audit-2", "audit.log"]),
    ("spool consume > out aud", ["audit-2", "audit.log"]),
    ("true; spool consume aud", ["audit-2", "audit.log"]),
    ("true | spool produce UP", ["UPPER_case"]),
]

# What is on the line after TAB.
PRESSED = [
    ("spool cons", ["spool", "consume", "_"]),
    ("spool consume ev", ["spool", "consume", "events", "_"]),
    ("spool consume --color=al", ["spool", "consume", "--color=always", "_"]),
    ("spool consume --topic=ev", ["spool", "consume", "--topic=events", "_"]),
    ("spool topics create t -c segment.by", ["spool", "topics", "create", "t", "-c", "segment.bytes=_"]),
    ("spool topics create t -c compression.type=z",
     ["spool", "topics", "create", "t", "-c", "compression.type=zstd", "_"]),
    ("spool topics create t --config=compression.type=z",
     ["spool", "topics", "create", "t", "--config=compression.type=zstd", "_"]),
    ("spool produce t subs", ["spool", "produce", "t", "subset.txt", "_"]),
    ("spool -d my", ["spool", "-d", "my logs/_"]),
    ("spool -d subs", ["spool", "-d", "subs_"]),
    ("spool --dir=my", ["spool", "--dir=my logs/_"]),
    ("spool -dmy", ["spool", "-dmy logs/_"]),
    ("spool groups describe my", ["spool", "groups", "describe", "my group", "_"]),
    ("spool groups describe 'my", ["spool", "groups", "describe", "my group", "_"]),
    ("spool groups describe it", ["spool", "groups", "describe", "it's:a=$x", "_"]),
    ("spool consume events <subs", ["spool", "consume", "events", "_"]),
    ("spool consume events < subs", ["spool", "consume", "events", "_"]),
]


def options_offered(shell, place):
    """Those of the help text, all of them."""
    for words in (["produce"], ["consume"], ["topics", "create"]):
        text = subprocess.run(["spool", words[0], "--help"], env=place.env, check=True,
                              stdout=subprocess.PIPE, text=True).stdout
        want = sorted(set(re.findall(r"^  (?:-., |    )(--[a-z-]+)", text, re.M)))
        got = shell.offered("spool " + " ".join(words) + " --")
        if len(words) > 1:
            check(f"{shell.name}: options of {words} are options", [], sorted(set(got) - set(want)))
            check(f"{shell.name}: --regex goes with {words}", False, "--regex" in got)
        else:
            check(f"{shell.name}: options of {words}", want, got)


def by_variables(place, line, words, env=None):
    """bash's function as programs call it that have no terminal."""
    code = (
        f"source {SOURCE}/completions/spool.bash\n"
        'COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))\n'
        + ("COMP_LINE=$LINE; COMP_POINT=${#COMP_LINE}\n" if line is not None else "unset COMP_LINE\n")
        + '_spool spool "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD-1]}"\n'
        'printf "%s\\n" "${COMPREPLY[@]}"'
    )
    done = subprocess.run(
        ["bash", "--norc", "-c", code, "bash", *words],
        env=dict(place.env, LINE=line or "", **(env or {})),
        cwd=place.work, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S,
    )
    check(f"bash, stderr: {words}", "", done.stderr)
    return sorted(w for w in done.stdout.splitlines() if w)


def without_a_terminal(place):
    cases = [
        ("spool prod", ["spool", "prod"], ["produce"]),
        ("spool consume ", ["spool", "consume", ""], TOPICS),
        ("spool consume --color=a", ["spool", "consume", "--color", "=", "a"], ["always", "auto"]),
        ("spool consume --color=", ["spool", "consume", "--color", "="], ["always", "auto", "never"]),
        ("spool --dir=my\\ logs consume ", ["spool", "--dir", "=", "my\\ logs", "consume", ""],
         ["elsewhere"]),
    ]
    redirected = [
        ("spool consume events > ", ["spool", "consume", "events", ">", ""], []),
        ("spool consume events 2>au", ["spool", "consume", "events", "2", ">", "au"], []),
        ("spool consume events>au", ["spool", "consume", "events", ">", "au"], []),
        ("spool consume events>out au", ["spool", "consume", "events", ">", "out", "au"],
         ["audit-2", "audit.log"]),
    ]
    for line, words, want in redirected:
        check(f"bash, variables: {words}", want, by_variables(place, line, words))
    for line, words, want in cases:
        check(f"bash, variables: {words}", want, by_variables(place, line, words))
        check(f"bash, without COMP_LINE: {words}", want, by_variables(place, None, words))
    # A program that is not there, or that is too old to know the question.
    os.makedirs(os.path.join(place.dir, "old"))
    old = os.path.join(place.dir, "old", "spool")
    with open(old, "w", encoding="utf-8") as f:
        f.write("#!/bin/sh\necho 'spool: unknown command' >&2\nexit 2\n")
    os.chmod(old, 0o755)
    check("an old program", [], by_variables(place, f"{old} c", [old, "c"]))
    check("no program", [], by_variables(place, "/no/spool c", ["/no/spool", "c"]))
    # A cluster is not asked, and no directory is shown in its place.
    remote = {"SPOOL_BOOTSTRAP_SERVER": "localhost:1"}
    check("of a cluster", [], by_variables(place, None, ["spool", "consume", ""], remote))


def the_question(place):
    """spool __complete itself."""

    def ask(*args, env=None):
        done = subprocess.run(["spool", "__complete", *args], env=env or place.env,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=PATIENCE_S)
        check(f"{args}: status and stderr", (0, ""), (done.returncode, done.stderr))
        return done.stdout

    check("with notes", "events\n", ask("prefix", "consume", "ev"))
    check("all", "".join(t + "\n" for t in TOPICS), ask("all", "consume", "ev"))
    check("a prefix", ":prefix --dir=\n:dirs\n", ask("prefix", "--dir=x"))
    check("a note", "--rawfile\tset $NAME to the text of FILE\n", ask("prefix", "consume", "--rawf"))
    for args in ((), ("prefix",), ("nonsense", "consume", "")):
        check(f"{args}", "", ask(*args))
    homeless = {k: v for k, v in place.env.items() if k not in ("HOME", "SPOOL_DIR")}
    check("no directory at all", "", ask("prefix", "consume", "", env=homeless))
    check("-d ''", "", ask("prefix", "-d", "", "consume", ""))
    # Damaged, and of a later version.
    for text in ("spool topics 1\nxxh3 0\n", "spool topics 2\n"):
        bad = os.path.join(place.dir, "bad")
        os.makedirs(bad, exist_ok=True)
        with open(os.path.join(bad, "spool.topics"), "w", encoding="utf-8") as f:
            f.write(text)
        check("a list that does not read", "", ask("prefix", "-d", bad, "consume", ""))
        check("and the options of the line", "--fol", ask("prefix", "-d", bad, "consume", "--fol")[:5])
    # Folders that a broker wrote. (Ten thousand topics are a unit test's: making folders is slow.)
    many = os.path.join(place.dir, "many")
    for n in range(500):
        os.makedirs(os.path.join(many, f"topic.{n}-0"))
        with open(os.path.join(many, f"topic.{n}-0", "partition.metadata"), "w",
                  encoding="utf-8") as f:
            f.write("version: 0\ntopic_id: %s" % "AAAAAAAAAAAAAAAAAAAAAQ")
    with open(os.path.join(many, "meta.properties"), "w", encoding="utf-8") as f:
        f.write("version=1\n")
    lines = ask("prefix", "-d", many, "consume", "").count("\n")
    check("topics of 500 folders", 500, lines)


def main():
    with tempfile.TemporaryDirectory(prefix="spool-test.") as top:
        place = Place(top)
        before = place.tree()
        the_question(place)
        without_a_terminal(place)
        for kind in (Bash, Zsh, Fish):
            if shutil.which(kind.name) is None:
                if os.environ.get("CI"):
                    check(f"{kind.name} is installed (tests/setup.sh tests)", True, False)
                print(f"SKIP: {kind.name} is not installed", flush=True)
                continue
            shell = kind(place)
            try:
                for line, want in OFFERS:
                    check(f"{kind.name}: {line}", sorted(want), shell.offered(line))
                options_offered(shell, place)
                for line, want in PRESSED:
                    check(f"{kind.name}, TAB: {line}", want, shell.pressed(line))
                if kind is Zsh:
                    shell.type("spool consume --d\t")
                    shell.until_heard("record delimiter (default \\n)")
            finally:
                shell.close()
        check("files made, or touched", before, place.tree())
        check("a command substitution was run", False, "spoilt" in os.listdir(place.work))
        check("a missing directory was made", False, os.path.exists("/nowhere"))
    if failures:
        print(f"{len(failures)} failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
