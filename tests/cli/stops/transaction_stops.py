#!/usr/bin/env python3
"""The hints of a job whose transactions are forbidden, unsupported, or of unknown outcome."""

import contextlib
import subprocess
import threading

import search_path  # noqa: F401
from fault_proxy import Disconnect, FaultProxy
from hints import broker, environment, main, run, stops, values
from protocol_numbers import ADD_PARTITIONS, END_TXN
from proxied_broker import without
from secure_broker import TIMEOUT, until

ACLS = ("-c", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")
ALLOW = "spool serve acls create -d served --allow-principal ANONYMOUS --operation all"


def stored(topic):
    return values(topic, "-d served")


@contextlib.contextmanager
def proxied(*options):
    proxy = FaultProxy()
    with broker("--advertise", proxy.address, *options) as address:
        proxy.broker_port = int(address.rpartition(":")[2])
        yield proxy


def forbidden_id():
    def load(topic, address):
        return f"spool produce {topic} in -b {address} --resume {topic}.job"

    run("seq 2 >in; spool topics create new granted least -d served")
    with broker() as address:
        run(f"{load('granted', address)} && {load('least', address)} && echo 3 >>in")
    run(f"{ALLOW} --topic '*' && {ALLOW} --transactional-id PREFIX --resource-pattern-type prefixed")
    with broker(*ACLS) as address:
        for topic, way in (("new", r"-X transactional.id=\w+"), ("least", "--at-least-once")):
            stopped = stops(load(topic, address))
            stopped.rerun(stopped.option(way))
        stopped = stops(load("granted", address))
        stopped.lacks("PREFIX")
    run(f"{ALLOW.replace('operation all', 'operation write')} --transactional-id "
        + stopped.option("WRITE on the transactional id (.*)"))
    with broker(*ACLS) as address:
        run(load("granted", address))
    assert stored("new") == stored("granted") == stored("least") == ["1", "2", "3"]


def no_transactions():
    run("seq 2 | tee in | spool produce src")
    with proxied() as proxy:
        proxy.fault = without(ADD_PARTITIONS, END_TXN)
        for n, job in enumerate(("produce {} in -b", "produce {} in --pipe cat -b", "produce {} in --transaction -b",
                                 "replay src --speed max --to-topic {} --to-bootstrap-server")):
            stopped = stops(f"spool {job.format(f't{n}')} {proxy.address} --resume job{n} "
                            + "--settle 0s" * ("--transaction" in job))
            stopped.lacks("PREFIX")
            way, _, replaced = stopped.option(r"--at-least-once(?: in place of \S+)?").partition(" in place of ")
            run(f"{stopped.line.replace(replaced, '')} {way}")
            assert stored(f"t{n}") == ["1", "2"], stopped


def unknown_outcome():
    committed = threading.Event()

    def lose_outcome(request):
        response = request.forward()
        if request.key != END_TXN:
            return response
        committed.set()
        raise Disconnect

    for topic, way, wanted in (("again", "--resend-doubtful", ["1", "2"]), ("left", "--skip-doubtful", ["2"])):
        load = f"spool produce {topic} in --resume {topic}.job -b "
        run("echo 1 >in")
        committed.clear()
        with proxied() as proxy:
            proxy.fault = lose_outcome
            with subprocess.Popen((load + proxy.address).split(), env=environment()) as loader:
                committed.wait(3 * TIMEOUT)
                loader.kill()
        with broker("-c", "transactional.id.expiration.ms=1"):  # only while no load runs
            until(lambda: set(values("__transaction_state", r"-d served --last-per-key -F '%S\n'")) <= {"-1"})
        with broker() as address:
            run(f"spool topics trim {topic} -o end -y -b {address} && echo 2 >>in")
            stopped = stops(load + address, status=4)
            stopped.rerun(stopped.option(way))
            assert stored(topic) == wanted, stopped


main(forbidden_id, no_transactions, unknown_outcome)
