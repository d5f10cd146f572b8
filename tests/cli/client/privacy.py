#!/usr/bin/env python3
"""Credentials go only where they belong, and the copy of a private log is private."""

import os
import stat
from pathlib import Path

import search_path  # noqa: F401
from hints import broker, main, run, stops, values
from secure_broker import certificate

LOGIN = "-X sasl.mechanism=PLAIN -X sasl.username=alice -X sasl.password=sesame"


def modes(*paths):
    return {stat.S_IMODE(os.stat(path).st_mode) for path in paths}


def replay_between_clusters():
    run("spool serve users create alice --password-file <(echo sesame) -d served && seq 3 | spool produce t -d served")
    with broker("--sasl", "-c", "super.users=User:alice") as source:
        os.mkdir("target")
        os.chdir("target")
        with broker() as target:
            replay = f"spool replay t --speed max -b {source} {LOGIN} -X security.protocol=SASL_PLAINTEXT"
            refused = stops(f"{replay} --to-bootstrap-server {target}", status=2)
            refused.hint("--to-profile")
            refused.rerun(refused.option("--to-command-config /dev/null"))
            assert len(values("t", f"-b {target}")) == 3
            run(f"{replay} --to-bootstrap-server {source} --to-topic same")
            run(f"spool replay t -d served --speed max --to-topic loaded --to-bootstrap-server {source} {LOGIN} "
                "-X security.protocol=SASL_PLAINTEXT")
            mutual = f"-X ssl.certificate.location={certificate('me')}.pem -X ssl.key.location=me.key"
            for scheme in "", "ssl://":
                refused = stops(f"spool replay t -b ssl://{source} {mutual} --to-bootstrap-server {scheme}{target}")
                refused.hint("--to-profile")


def missing_protocol():
    Path("java").write_text("sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required "
                            'username="alice" password="sesame";\n')
    with broker() as address:
        for options in LOGIN, "--command-config java", "-X ssl.ca.location=ca", "-X ssl.truststore.location=ca":
            refused = stops(f"spool topics list -b {address} {options}", status=2)
            assert "without security.protocol" in refused.err and "sesame" not in refused.err, refused
            refused.rerun("-X security.protocol=PLAINTEXT")


def copies():
    for source, expected in (0o700, 0o700), (0o2770, 0o2750), (0o755, 0o755):
        run(f"""umask 022; unset HOME; rm -rf log to; mkdir to; mkdir -m {source:o} log; mkdir to/nightly
            set -e; spool topics tier file://$PWD/to/store; spool topics create t -c remote.storage.enable=true
            echo secret | spool produce t; spool topics offload --roll; spool topics backup to/nightly
            spool replay t --verbatim --to-dir to/verbatim; spool replay t --speed max --to-dir to/deep/plain
            spool topics restore file://$PWD/to/store -d to/recovered
            spool topics restore to/nightly -d to/restored""")
        assert modes("to/store", "to/verbatim", "to/deep/plain", "to/recovered") == {expected}, oct(source)
        assert modes("to/restored") == {expected & 0o777}, oct(source)
    with broker() as address:
        run(f"umask 022; unset HOME; spool produce t --value x -b {address}; spool replay t -b {address} --to-dir copy")
    assert modes("copy") == {0o700}


def umask():
    for mask, expected in ("077", {0o600}), ("022", {0o644}):
        run(f"""umask {mask}; set -e; mkdir {mask}; echo x >in{mask}; spool produce t in{mask} --resume {mask}/resume
            spool consume t --offsets-file {mask}/offsets; spool consume t -g g{mask} --exec cat --joblog {mask}/log""")
        assert modes(*Path(mask).iterdir()) == expected


main(replay_between_clusters, missing_protocol, copies, umask)
