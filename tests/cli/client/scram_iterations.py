#!/usr/bin/env python3
"""A broker that asks for too few SCRAM iterations gets no proof, whatever librdkafka's version."""

import search_path  # noqa: F401
from fault_proxy import FaultProxy
from hints import broker, main, run, stops

SASL_AUTHENTICATE = 36
LISTENER = ("-c", "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT",
            "-c", "sasl.enabled.mechanisms=SCRAM-SHA-256")
LOGIN = "-X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=ana -X sasl.password=pw"


def weak_challenge_is_refused():
    proofs = []

    def weaken(request):
        if request.key == SASL_AUTHENTICATE and b",p=" in request.body:
            proofs.append(request.body)
        return request.forward().replace(b",i=4096", b",i=4095")

    run("spool produce t -d served", "one\n")
    run("spool serve users create ana -d served", "pw\n")
    proxy = FaultProxy()
    with broker(*LISTENER, "--advertise", proxy.address) as address:
        proxy.broker_port = int(address.rpartition(":")[2])
        assert run(f"spool consume t -b {proxy.address} {LOGIN}").out == "one\n"
        proxy.fault = weaken
        for command in ("consume t", "consume t -g g", "produce t", "topics list"):
            stopped = stops(f"spool {command} -b {proxy.address} {LOGIN}", "two\n", status=7)
            assert "iteration count is 4095" in stopped.err, stopped
            assert not proofs, stopped


main(weak_challenge_is_refused)
