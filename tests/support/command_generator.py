"""Seeded sequences of spool commands for cli/client/differential.py.

A step is a line of shell. It names topics $A, $B and $OUT and groups $G and $H, which all start with $P.
Every step has one correct result, whatever the scheduling and batching:

- Records get explicit timestamps and codecs, and a key or partition if there are several partitions.
- A command stops early (-c, a failing --exec, missing acknowledgements) only if its order is defined.
- Aborted transactions and --to use a varying number of offsets. They write to $OUT, which is read without offsets.
"""

import json
import random
from dataclasses import dataclass
from shlex import quote

EPOCH_MS = 1767225600000
KEYS = ["ana", "bob", "cy", "dee", "abe"]
CODECS = ["none", "none", "gzip", "snappy", "lz4", "zstd"]
# A cluster's default retention would delete these old records.
KEEP = "retention.ms=-1"
FILTERS = ["--grep hit", "--grep '[05]$'", "--grep nothing", "--key 'a*'", "--header 'h=1*'", "--key '*b*' --grep hit"]
FIELDS = ["%o %k %v", "%o %K %V %H %h", "%o %T %d{iso}", "%k{hex} %v{base64}", "%o %h{%k:%V;}",
          "%o %a{compression} %a{transactional-bit}", "%o %a{timestamp-type} %a{control-bit}", "%o %[ %| %]"]
# None of these changes a topic.
INVALID = [
    "consume ${P}missing", "consume $A ${P}missing", "consume ${P}missing -g $G", "consume $A -p 9",
    "consume $A -p 9 -g $G", "consume $A -n 1 -o 1", "consume $A -n 1 -g $G", "consume $A -f -e", "consume $A -J -0",
    "consume $A --to $OUT", "consume $A --batch 2", "consume $A --pid 1", "consume $A -F %q", "consume $A --grep '('",
    "consume $A -o 9=1", "consume $A -o stored", "consume $A --commit end", "consume $A -g $G --ack-fd 9",
    "consume $A -g ''", "consume 'a b'", "consume $A -c -1", "consume $A --timeout soon", "consume $A --retry",
    "produce $A -p 9 --value x", "produce ${P}missing --no-create --value x", "produce $A no-such-file",
    "produce $A -z brotli --value x", "produce 'a b' --value x", "produce $A --acks 2 --value x",
    "produce $A --max-record-bytes 2 --value long", "replay ${P}missing", "replay $A --speed 0", "replay $A -p 9",
    "replay $A --verbatim", "topics create $A", "topics create 'a b'", "topics create ${P}new -p 0",
    "topics create ${P}new -c no.such=1", "topics alter $A -c retention.ms=soon", "topics alter ${P}missing -p 2",
    "topics delete ${P}missing -y", "topics describe ${P}missing", "topics offsets $A -p 9", "topics trim $A -y",
    "topics trim $A -p 9 -o 1 -y", "groups describe ${P}missing", "groups delete ${P}missing",
    "groups copy ${P}missing $G", "groups delete-offsets ${P}missing -t $A", "reset-offsets -g $G -t $A:9 --to-latest",
    "reset-offsets -g $G -t ${P}missing --to-latest", "reset-offsets -g $G -t $A --to-latest --to-earliest",
    "consume $A --lookup t ${P}missing --jq '$t[$key]'", "consume $A --lookup t $A --jq '$t'",
    "consume $A --to-file out/x", "consume $A -g $G --to-file out/x.csv", "consume $A -g $G --to-table t",
    "consume $A -g $G --to-table t --db no-such-file",
    "consume $A --slurpfile t no-such-file --jq '$t'", "consume $A -g $G --to $OUT'*'",
    "consume $A --within 1h", "consume $A --reduce .", "consume $A -g $G --by '$key'", "consume $A --window 0s",
]


@dataclass
class Step:
    command: str
    output: str = "exact"  # the name of a normaliser
    offsets: str = ""  # a command that prints the offsets that this step may commit
    writes: bool = False


def words(*parts):
    return " ".join(part for part in parts if part)


def if_committed(group):
    """A broker lists a group without members or offsets until its next cleanup. A directory has no such group."""
    return f"spool groups export {group} | grep -q . &&"


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.partitions = {}
        self.groups = []
        self.has_jobs = False  # whether a group may belong to a program or a stage
        self.has_library = False  # whether the library may have committed in a group of the commands
        self.records = 0

    def pick(self, *choices):
        return self.random.choice(choices)

    def chance(self, probability):
        return self.random.random() < probability

    def maybe(self, probability, *choices):
        return self.pick(*choices) if self.chance(probability) else ""

    def topic(self):
        return self.pick("$A", *self.partitions)

    def partition(self, topic):
        return self.random.randrange(self.partitions[topic])

    def number(self):
        return self.pick(0, 1, 1, 2, 2, 3, 4, 6, 99)

    def time(self):
        return EPOCH_MS + self.random.randrange(self.records + 3)

    def table_format(self):
        return self.maybe(0.7, "--format json", "--format jsonl", "--format csv", "--format tsv")

    def position(self):
        n, time = self.number(), self.time()
        return self.pick(f"-o {n}", f"-o +{n}", f"-o -{n + 1}", f"-o {n}:{n + 3}", f"-o :{n}", "-o start", "-o end",
                         f"-o 0={n}", f"-o @{time}", f"-o @{time}:@{time + 5}", f"--from {n}", f"--until {n}",
                         f"--from @{time}", f"--until @{time}", "-o :-1")

    def source(self):
        """Returns the topic and partition arguments, and whether they select a single partition."""
        topic = self.topic()
        if len(self.partitions) > 1 and self.chance(0.25):
            return "$A $B", False
        if self.chance(0.25):
            return f"{topic} -p {self.partition(topic)}", True
        return topic, self.partitions[topic] == 1

    def record_format(self, ordered):
        """Returns the output flags and their normaliser."""
        if self.chance(0.7):
            flags = "-J" if self.chance(0.25) else f"-F '%t %p {self.pick(*FIELDS)}\\n'"
            return flags, "exact" if ordered else "by_partition"
        if ordered:
            return self.pick("", "-0", "-D ,", "-K= --null-marker NULL", "-F '%i %v\\n'"), "exact"
        return self.pick("", "-K= --null-marker NULL"), "sorted_lines"

    def produce(self, topic=None):
        topic = topic or self.pick("$A", "$A", "$B")
        new = topic not in self.partitions
        count = self.partitions.setdefault(topic, self.pick(1, 1, 2, 3))
        codec = self.pick(*CODECS)
        # A producer may leave a batch uncompressed unless it shrinks, so every record must shrink by itself.
        padding = "" if codec == "none" else "$PAD"
        framing = self.pick("json", "json", "keyed", "lines")
        lines = []
        for _ in range(self.random.randint(4 if new else 1, 9)):
            self.records += 1
            key, value = self.pick(*KEYS), f"{padding}{self.pick('hit', 'miss')}{self.records}"
            if not padding and self.chance(0.15):
                value = ""
            if framing == "json":
                lines.append(json.dumps({
                    "key": self.pick(key, key, None), "value": value or None, "partition": self.partition(topic),
                    "timestamp": EPOCH_MS + self.records, "headers": self.pick([], [["h", "1"]], [["h", None]]),
                }, separators=(",", ":")))
            else:
                lines.append(f"{key}:{value}" if framing == "keyed" else value)
        flags = [f"-z {codec}", self.maybe(0.3, "--linger 1ms", "--batch-bytes 1024", "--acks all", "-c 3")]
        if new:
            flags.append(f"--partitions {count} --config-topic {KEEP}")
        if framing == "json":
            flags.append("-J")
        else:
            flags += [f"--timestamp {EPOCH_MS + self.records}", self.maybe(0.3, "-H h=12", "-H h -H i=2", "-Z")]
        if framing == "keyed":
            flags += ["-K:", self.maybe(0.3, "--partitioner crc32", "--partitioner xxh3")]
        elif framing == "lines" and count > 1:
            flags.append(self.pick(f"-p {self.partition(topic)}", "-k ana"))
        report = self.maybe(0.4, "--report='%t %p %o\\n'")
        if self.chance(0.25):
            flags.append("--transaction")
            report = ""
        elif framing != "lines" and self.chance(0.2):
            lines.insert(self.random.randint(1, len(lines)), "malformed")
            flags.append(self.maybe(0.5, "--on-bad skip"))
        elif not report:
            flags.append(self.maybe(0.2, "-T"))
        text = words(*map(quote, lines)).replace("$PAD", "'$PAD'")
        feed = self.pick("| spool produce {}", ">in; spool produce {} in").format(topic)
        # A file that fails its check creates no topic, and later steps count on this one's configs.
        if new and "malformed" in lines and "--on-bad skip" not in flags:
            feed = f"| spool produce {topic}"
        yield Step(words("printf '%s\\n'", text, feed, *flags, report), "by_partition" if report else "exact",
                   writes=True)

    def abort(self):
        yield Step("spool produce $OUT --value kept; spool produce $OUT --transaction -- sh -c 'echo lost; exit 3'",
                   writes=True)
        yield Step("spool consume $OUT", "sorted_lines")

    def consume(self):
        source, single = self.source()
        tail = self.maybe(0.3, f"-n {self.number()}", f"-n +{self.number() + 1}")
        execute = self.maybe(0.12, "--exec cat", "--exec cat --batch 3")
        ordered = single or bool(tail and not execute and source != "$A $B")
        flags, output = self.record_format(ordered)
        yield Step(words("spool consume", source, tail or self.maybe(0.7, self.position()), flags, execute,
                         self.maybe(0.3, *FILTERS), self.maybe(0.3 * ordered, f"-c {self.number()}"),
                         self.maybe(0.4, "--fail-empty", "-u", "-e", "--isolation-level read_uncommitted",
                                    "--timeout 60s")), output)

    def offset_store(self):
        """Returns the flag that selects a group or an offsets file, and the command that prints its offsets."""
        if self.chance(0.3):
            # Comment lines hold topic IDs, which are random.
            return "--offsets-file offsets", "grep -v '^#' offsets"
        group = self.pick("$G", "$G", "$G", "$H")
        self.groups.append(group)
        return f"-g {group}", f"spool groups export {group}"

    def consume_and_commit(self):
        source, single = self.source()
        store, offsets = self.offset_store()
        command = words("spool consume", source, store, self.maybe(0.25, self.position()), self.maybe(0.25, *FILTERS),
                        self.maybe(0.4 * single, f"-c {self.number()}"),
                        self.maybe(0.1, "--where '. > 2' --on-bad skip"),
                        self.maybe(0.2, "--reset latest", "--reset earliest", "--fail-empty",
                                   "--reset error" if single else ""))
        flags, output = self.record_format(single)
        delivery = self.pick("print", "print", "print", "exec", "ack", "to" if "-g" in store else "exec")
        if delivery == "to" and self.has_library:  # Only the command's commits say that it had no target.
            delivery = "exec"
        handler = self.maybe(0.4 * single, "--exec 'grep -v \"[37]$\"'") or self.pick("--exec cat",
                                                                                    "--exec cat --batch 3")
        self.has_jobs |= "-g" in store and delivery in ("exec", "to")
        if delivery == "print":
            commit = self.maybe(0.4, "--commit end", "--commit never", "--commit written")
            yield Step(words(command, flags, commit), output, offsets)
        elif delivery == "exec":
            yield Step(words(command, flags, handler), output, offsets)
        elif delivery == "to":
            yield Step(words(command, self.maybe(0.5, "-K="), handler, "--to $OUT"), offsets=offsets, writes=True)
            yield Step("spool consume $OUT -K=", "sorted_lines")
        else:
            acknowledged = self.maybe(0.4 * single, "1,2")
            yield Step(f"[ -p acks ] || mkfifo acks records; sed '{acknowledged}w acks' <records & (exec {command} "
                       "-F '%t %p %o\\n' --ack-fd 3 >records 3<acks); s=$?; wait; exit $s", "by_partition", offsets)

    def library(self):
        """$LIBRARY is api/consume.c on a directory, and the command itself with -b."""
        topic, group = self.topic(), self.pick("$G", "$G", "$H")
        if self.has_jobs:  # The command would refuse their groups, and the library would not.
            group = "${P}library"
        self.has_library |= not self.has_jobs
        self.groups.append(group)
        yield Step(f"$LIBRARY consume {topic} -p {self.partition(topic)} -g {group} --reset "
                   f"{self.pick('earliest', 'latest')} -F '%o %v\\n'", offsets=f"spool groups export {group}")

    def follow(self):
        topic = self.topic()
        if self.chance(0.1):
            yield Step(f"spool consume {topic} -f -o end --timeout 5s")
            return
        store, offsets = self.offset_store() if self.chance(0.4) else ("", "")
        self.records += 1
        yield Step(words(f"spool produce {topic} -k ana --value hit -z none --timestamp {EPOCH_MS + self.records} &",
                         f"spool consume {topic} -f --pid $! -J", store, self.maybe(0.3, *FILTERS),
                         self.maybe(0.4, "--retry", "--timeout 60s")) + "; s=$?; wait; exit $s",
                   "by_partition", offsets)

    def replay(self):
        source, single = self.source()
        command = words("spool replay", source, self.pick("--speed max", "--speed 10"),
                        self.maybe(0.5, self.position()), self.maybe(0.3, *FILTERS),
                        self.maybe(0.3 * single, f"-c {self.number()}"), self.maybe(0.2, "--fail-empty"))
        name = f"copy{self.random.randrange(10**6)}"
        target = self.pick("stdout", "topic", "directory")
        if target == "stdout":
            flags, output = self.record_format(single)
            yield Step(words(command, flags), output)
        elif target == "directory":
            yield Step(words(command, f"--to-dir {name}", self.maybe(0.3, "--origin-headers")))
            yield Step(f"spool consume -d {name} {source} -J", "by_partition")
        else:
            resume = self.maybe(0.3, f"--resume {name}")
            step = Step(words(command, f"--to-topic ${{P}}{name} --timestamps now", resume), writes=True)
            yield from [step, step] if resume else [step]
            yield Step(f"spool consume ${{P}}{name} -F '%k %V %v %h\\n'", "sorted_lines")

    def join(self):
        """A table that lacks some keys stops a run that reads one partition, unless the program has a default."""
        source, single = self.source()
        name = f"join{self.random.randrange(10**6)}"
        rows = words(*(f"{key}:{self.number()}" for key in self.random.sample(KEYS, 3)))
        yield Step(f"printf '%s\\n' {rows} | tee {name} | spool produce ${{P}}{name} -K:", writes=True)
        lookup = f"--lookup t ${{P}}{name}"
        option, row = self.pick(
            (lookup, "$t[$key] // 0"), (lookup, "$t[$key]" if single else "$t[$key]?"),
            (f"--rawfile t {name}", '$t | contains($key // "-")'), (f"--slurpfile t {name}.json", "$t[0]"))
        command = words(f"cut -d: -f2 {name} >{name}.json; spool consume", source, option)
        if self.chance(0.5):
            yield Step(f"{command} --jq '[$offset, ({row})]' -F '%t %p %v\\n'", "by_partition")
            return
        program = f'select($value != null) | {{topic: "\\($to)-\\($partition)", value: [{row}]}}'
        yield Step(f"{command} -g ${{P}}{name} -J --to ${{P}}{name}'-*' --arg to ${{P}}{name} --jq '{program}'",
                   offsets=f"spool groups export ${{P}}{name}", writes=True)
        yield Step(f"spool consume --include ${{P}}{name}'-.*' -F '%t %k %v\\n'", "sorted_lines")

    def total(self):
        """Each kind of total is independent of the order of the records."""
        source, _ = self.source()
        name = f"${{P}}total{self.random.randrange(10**6)}"
        by = self.pick("""--by '$key // "none"'""", "--by '$partition' --by '$offset % 2'")
        command = words("spool consume", source, "--where '$value != null'", by)
        if self.chance(0.2):
            yield Step(f"{command} --within 366d --jq 'select($state == null) | 1'", "sorted_lines")
            return
        command = words(command, self.pick("", "--stats '$offset / 10'", "--reduce '$state + $offset'"),
                        self.maybe(0.3, "--window 1s", "--window 1d"))
        if " -p " in source or self.chance(0.5):
            yield Step(command)
            return
        yield Step(f"spool topics create {name} -c cleanup.policy=compact", writes=True)
        yield Step(f"{command} -g {name} --to {name}", offsets=f"spool groups export {name}", writes=True)
        yield Step(f"spool consume {name} --last-per-key", "sorted_lines")
        # The end offsets of both depend on the number of transactions.
        yield Step(f"spool topics delete {name} {name}.state --yes", writes=True)

    def store(self):
        """The second run of a job has nothing to add."""
        source, _ = self.source()
        name = f"store{self.random.randrange(10**6)}"
        command = words("spool consume", source, f"-g ${{P}}{name}", self.maybe(0.3, *FILTERS))
        if self.chance(0.5):
            command += f" -F '%t %p %o %v\\n' --to-file '{name}/\\($partition).gz'"
            result = f"find {name} -name '*.gz' -exec zcat {{}} +"
        else:
            yield Step(f"sqlite3 {name} 'create table t (id primary key, v)'")
            row = """'{id: "\\($topic) \\($partition) \\($offset)", v: $value}'"""
            command += f" --where '$value != null' --jq {row} --to-table t --db {name}"
            result = f"sqlite3 {name} 'select * from t'"
        yield from [Step(command, offsets=f"spool groups export ${{P}}{name}")] * 2
        yield Step(result, "sorted_lines")

    def inspect_topics(self):
        topic = self.topic()
        yield self.pick(
            Step('spool topics list --regex "^$P.*"'),
            Step('spool topics list --regex "^$P.*" --format jsonl', "metadata"),
            Step(f"spool topics describe {topic} --format jsonl", "metadata"),
            Step(words(f"spool topics offsets {topic}", self.maybe(0.7, "--at start", f"--at @{self.time()}"),
                       self.maybe(0.3, "-p 0"), self.table_format())),
            Step(f"spool topics trim {topic} -o 1 --dry-run --format jsonl", "metadata"),
            Step("spool topics " + self.pick(f"create {topic} --if-not-exists", "delete ${P}missing --if-exists -y",
                                             f"delete {topic} --dry-run", f"abort {topic} -y")))

    def change_topic(self):
        topic = self.topic()
        action = self.pick("trim", "trim", "grow", "configure", "recreate")
        if action == "recreate":
            yield Step(f"spool topics delete {topic} -y", offsets="spool groups export $G", writes=True)
            self.partitions[topic] = self.pick(1, 2)
            yield Step(f"spool topics create {topic} -p {self.partitions[topic]} -c {KEEP}", writes=True)
            yield from self.produce(topic)
            yield from self.consume_and_commit()
            return
        if action == "trim":
            command = words(f"trim {topic} -y -o", self.pick(str(self.number()), "-2", "end", f"@{self.time()}"),
                            self.maybe(0.4, f"-p {self.partition(topic)}"))
        elif action == "grow":
            count = self.pick(1, 2, 3, 4)
            self.partitions[topic] = max(count, self.partitions[topic])
            command = f"alter {topic} -y -p {count}"
        else:
            command = words(f"alter {topic}", self.pick("-c max.message.bytes=99999", "-c retention.bytes=9999999",
                                                        "--delete-config max.message.bytes"))
        yield Step(f"spool topics {command}", writes=True)
        yield Step(f"spool topics describe {topic} --format jsonl", "metadata")

    def manage_groups(self):
        if not self.groups:
            yield from self.consume_and_commit()
        group = self.pick(*self.groups or ["$G"])
        offsets = f"spool groups export {group}"
        step = self.pick(
            Step(f"spool groups list --regex {group}"),
            Step(f"spool groups describe {group} --state --format jsonl", "metadata"),
            Step(words(f"spool groups describe {group}", self.table_format())),
            Step(words(f"spool groups describe {group}", self.pick("--max-lag 2", "-t $A:0", "--members"))),
            Step(f"spool groups copy {group} $H", offsets="spool groups export $H"),
            Step(f"spool groups delete {group}", offsets=offsets),
            Step(f"spool groups delete-offsets {group} -t {self.topic()}{self.maybe(0.5, ':0')}", offsets=offsets))
        step.command = words(if_committed(group), step.command)
        yield step

    def reset_offsets(self):
        group, topic, n = self.pick("$G", *self.groups), self.topic(), self.number()
        scope = self.pick(f"-t {topic}", f"-t {topic}", f"-t {topic}:{self.partition(topic)}", "--all-topics")
        target = self.pick("--to-earliest", "--to-latest", "--to-current", f"--to-offset {n}", f"--shift-by {n}",
                           f"--shift-by -{n}", f"--to-datetime {self.time()}", "--to-group $H", f"--to -{n + 1}",
                           "--from-file -")
        feed = f"echo {topic},0,{n} |" if target == "--from-file -" else ""
        guards = words(if_committed(group) if scope == "--all-topics" else "",
                       if_committed("$H") if target == "--to-group $H" else "")
        yield Step(words(guards, feed, f"spool reset-offsets -g {group}", "" if feed else scope, target,
                         self.maybe(0.7, "--execute"), self.maybe(0.2, "--strict"),
                         self.maybe(0.15, "--export") or self.table_format()), offsets=f"spool groups export {group}")

    def invalid(self):
        yield Step("spool " + self.pick(*INVALID))


def generate(seed, length):
    """Returns at least `length` steps. A longer sequence of the same seed starts with the shorter one."""
    g = Generator(seed)
    weights = {g.produce: 6, g.abort: 1, g.consume: 10, g.consume_and_commit: 10, g.follow: 2, g.replay: 3,
               g.inspect_topics: 2, g.change_topic: 4, g.manage_groups: 3, g.reset_offsets: 3, g.invalid: 3,
               g.library: 5, g.join: 2, g.total: 2, g.store: 2}
    steps = list(g.produce("$A"))
    while len(steps) < length:
        steps += g.random.choices(list(weights), weights.values())[0]()
    return steps
