#!/usr/bin/env python3
"""Checks the archive that .packaging/archive.sh has built, as an ordinary user in two roots.

Each root has only glibc, BusyBox, bash and a file of CA certificates. One has glibc 2.28, from the build's sysroot, and
Red Hat's path for the file; the other has this machine's glibc and Debian's path. Needs root, apt-get (to download
BusyBox and bash) and `tests/setup.sh tests`.
"""

import contextlib
import os
import re
import shlex
import shutil
import ssl
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/support"))
from postgres import postgres  # noqa: E402
from s3 import FaultProxy, Moto  # noqa: E402

OLDEST_GLIBC = (2, 28)
GLIBC = ("ld-linux*", "libc.so.6", "libdl.so.2", "libm.so.6", "libpthread.so.0", "libresolv.so.2", "librt.so.1",
         "libnss_files.so.2")
USER = 65534


def host(command, **options):
    return subprocess.run(["sh", "-ec", command], check=True, stdout=subprocess.PIPE, text=True, **options).stdout


class Root:
    """A directory to run shell commands in, as USER and with no variable but PATH."""

    def __init__(self, path, glibc, busybox, bash):
        self.path, self.home = path, path / "home"
        for name in "bin", "dev", "etc", "home", "lib64", "proc", "tmp":
            (path / name).mkdir(parents=True)
        (path / "lib").symlink_to("lib64")
        for pattern in GLIBC:
            for library in glibc.glob(pattern):
                shutil.copy(library, path / "lib64")
        shutil.copy(busybox, path / "bin")
        for applet in set(host(f"{busybox} --list").split()) - {"busybox"}:
            (path / "bin" / applet).symlink_to("busybox")
        shutil.copy(bash, path / "bin/bash")
        (path / "etc/hosts").write_text("127.0.0.1 localhost\n")
        (path / "dev/null").touch()
        (path / "tmp").chmod(0o1777)
        os.chown(self.home, USER, USER)

    def command(self, script):
        enter = ('mount --rbind /proc "$0/proc"; mount --bind /dev/null "$0/dev/null"; '
                 f'exec chroot --userspec={USER}:{USER} "$0" /bin/env -i PATH=/home/bin:/bin /bin/sh -ec "$1"')
        return ["unshare", "--mount", "sh", "-ec", enter, self.path, f"cd /home; {script}"]

    def run(self, script):
        return subprocess.run(self.command(script), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=120)

    def output(self, script):
        done = self.run(script)
        assert done.returncode == 0, (script, done.returncode, done.stderr)
        return done.stdout

    def expect(self, script, wanted):
        got = self.output(script)
        assert got == wanted, (script, got, wanted)

    @contextlib.contextmanager
    def serve(self, options):
        """Yields a broker's address."""
        command = self.command(f"exec spool serve -q --listen 127.0.0.1:0 --print-address --stdin-eof-exits {options}")
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as broker:
            yield broker.stdout.readline().strip().split("=")[1]
        assert broker.returncode == 0, broker.returncode


def check_contents(archive, work):
    assert archive.stat().st_size < 25_000_000, archive.stat().st_size
    host(f"tar -xf {archive} -C {work}")
    top = work / archive.name.removesuffix(".tar.gz")
    pages = [f"share/man/man{page.stem[-1]}/{page.stem}" for page in SOURCE.glob("man/*.[1-8].md")]
    for name in (*pages, "share/bash-completion/completions/spool", "share/zsh/site-functions/_spool",
                 "share/fish/vendor_completions.d/spool.fish", "share/doc/spool/copyright"):
        assert (top / name).is_file(), name
    for name in ("libcurl", "libprotobuf", "librdkafka", "libstdcxx", "openssl", "pcre2", "raft", "xxhash",
                 "zlib", "zstd", "fmt", "libexpat", "re2", "snappy", "libpq", "libsqlite", "openldap"):
        assert any(top.glob(f"share/doc/spool/licenses/{name}*/*")), f"no licence of {name}"
    for file in filter(Path.is_file, top.rglob("*")):
        content = file.read_bytes()
        assert bytes(SOURCE) + b"/build" not in content, f"{file} names the build directory"
        if content.startswith(b"\x7fELF"):
            headers = host(f"objdump -p {file}")
            for version in re.findall(r"GLIBC_(\d+)\.(\d+)", headers):
                assert tuple(map(int, version)) <= OLDEST_GLIBC, (file, version)
            for paths in re.findall(r"R(?:UN)?PATH +(.*)", headers):
                assert all(path.startswith("$ORIGIN") for path in paths.split(":")), (file, paths)
    public = [file.name for file in top.glob("lib/spool/*.so*")
              if not re.search(r"SONAME +libspool-", host(f"objdump -p {file}"))]
    assert public == ["libgcc_s.so.1"], public
    assert re.search(r"SONAME +libspool\.so\.0\n", host(f"objdump -p {top}/lib/libspool.so"))
    return top


def check_local_commands(root, version):
    lines = root.output("spool --version -v").splitlines()
    assert lines[0] == f"spool {version}" and len(lines) == 8, lines
    assert all(re.match(r"\S+ (\d|unused$)", line) for line in lines[1:]), lines
    root.expect("seq 12 | spool -d log produce numbers -z zstd; spool -d log consume numbers -n 2", "11\n12\n")
    root.expect("spool -d log consume numbers --grep '^1[01]$'", "10\n11\n")
    loaded = root.run("LD_DEBUG=files spool -d log consume numbers").stderr
    assert "isal" in loaded and not re.search("rdkafka|ssl|crypto|curl|expat|protobuf|pcre|simdjson|stdc|-pq|sqlite",
                                              loaded), loaded

    (root.home / "u.avsc").write_text('{"type":"record","name":"U","fields":[{"name":"id","type":"long"}]}')
    (root.home / "u.proto").write_text('syntax = "proto3"; message U { int32 id = 1; }')
    for topic, schema, stored in ("avro", "u.avsc", "\x0e"), ("protobuf", "u.proto:U", "\x08\x07"):
        root.output(f"""echo '{{"id":7}}' | spool -d log produce {topic} --value-schema {schema}""")
        root.expect(f"spool -d log consume {topic} --value-schema {schema}", '{"id":7}\n')
        root.expect(f"spool -d log consume {topic}", f"{stored}\n")

    # Compaction runs in a second process, which must find the libraries too.
    root.output("spool -d log topics create latest -c cleanup.policy=compact -c segment.bytes=1M; "
                "seq 2500 | awk '{ printf \"key:%01000d\\n\", $1 }' | spool -d log produce latest -K:; "
                "until [ $(spool -d log consume latest | wc -l) -lt 1500 ]; do sleep 0.1; done")


def check_broker(root, trusted):
    root.output("echo secret >password; spool -d secure serve users create alice --password-file password; "
                "spool -d secure serve acls create -q --allow-principal alice --producer --consumer "
                "--topic t --group g")
    (root.home / "rules").write_text("ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/\n")  # needs PCRE2
    with root.serve("-d secure --sasl --tls-cert cert.pem --tls-key key.pem --properties rules") as address:
        login = (f"-b sasl_ssl://{address} -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=alice "
                 "-X sasl.password=secret --timeout 10s")
        for client in "auto", "off":
            spool = f"SPOOL_NATIVE_CLIENT={client} spool {login}"
            with trusted():
                root.expect(f"echo {client} | {spool} produce t; {spool} consume t -g g", f"{client}\n")
                refused = root.run(f"{spool} consume t --timeout 2s -X ssl.ca.location=other.pem")
                assert refused.returncode == 7, refused
            refused = root.run(f"{spool} consume t --timeout 2s")
            assert refused.returncode == 7 and "certificate" in refused.stderr, refused
            root.expect(f"SSL_CERT_FILE=cert.pem {spool} consume t -n 1", f"{client}\n")
        # Only the native client can copy verbatim. The store needs OpenSSL's legacy provider.
        with trusted():
            root.output(f"spool {login} replay t --verbatim --to-dir copy")
        root.expect("spool -d copy consume t", "auto\noff\n")
        root.expect(f"spool {login} -X ssl.truststore.location=legacy.p12 -X ssl.truststore.password=secret "
                    "consume t -n 1", "off\n")

    with root.serve("-d log") as address:
        # Nothing of the archive reaches a command: no variable, and no descriptor. spool itself passes descriptor 19.
        job = "env | grep -v ^SPOOL_ | cut -d= -f1 | sort; ls /proc/self/fd"
        plain = root.output(f"bash -c {shlex.quote('exec 19>/dev/null; ' + job)}")
        root.expect(f"spool -b {address} consume numbers -g jobs -c 1 --exec {shlex.quote(job)}", plain)
        kerberos = root.run(f"LD_DEBUG=files spool -b {address} topics list").stderr
        assert re.search(r"calling init: .*/lib/spool/sasl2/libgssapiv2", kerberos), "the Kerberos plugin is not loaded"


def check_offload(root, trusted, s3, https):
    bucket = s3.bucket()
    environment = s3.env | {"AWS_ENDPOINT_URL": https}
    variables = " ".join(f"{name}={shlex.quote(value)}" for name, value in environment.items())
    spool = f"{variables} spool -d tiered"
    with trusted():
        root.output(f"seq 1000 | {spool} produce t; {spool} topics tier s3://{bucket}/log; "
                    f"{spool} topics alter t -c remote.storage.enable=true -c local.retention.bytes=0; "
                    f"{spool} topics offload t --roll")
        assert any(item["Key"].endswith(".log") for item in s3.client.list_objects_v2(Bucket=bucket)["Contents"])
        assert not (root.home / "tiered/t-0" / f"{0:020}.log").exists()
        root.expect(f"{spool} consume t -c 2", "1\n2\n")
    refused = root.run(f"{spool} consume t -c 2")
    assert refused.returncode == 1 and "certificate" in refused.stderr, refused


def check_databases(root):
    """Includes the README's pipelines. PostgreSQL runs outside the root, and has its socket inside."""
    load = """echo '{"n":7}' | spool -d tables produce t; spool -d tables consume t --to-table t"""
    host("sqlite3 shop.db 'create table t (n integer)'", cwd=root.home)
    os.chown(root.home / "shop.db", USER, USER)
    root.output(f"{load} -g lite --db shop.db")
    assert host("sqlite3 shop.db 'select n from t'", cwd=root.home) == "7\n"
    host("sqlite3 shop.db 'create table sales (id primary key, eur); insert into sales values (1,5), (2,7)'",
         cwd=root.home)
    root.output("""export SPOOL_DIR=tables TZ=UTC
        printf '2026-01-30 %s GET /cart\\n' 09:10:00 09:40:00 10:05:00 >web.log
        spool produce web web.log --resume web.state --timestamp-format auto
        spool consume web -g report --window 1h --to-table hits --db report.db
        spool produce sales --from-table sales --db shop.db --resume sales.state
        spool consume sales -g mirror --to-table sales --db copy.db""")
    assert host("sqlite3 report.db 'select count from hits'", cwd=root.home) == "2\n1\n"
    assert host("sqlite3 copy.db 'select eur from sales'", cwd=root.home) == "5\n7\n"
    root.path.parent.chmod(0o711)
    with contextlib.chdir(root.home), postgres():
        host("psql -Xqc 'create table t (n integer)'")
        root.output(f"{load} -g pg --db 'postgresql://spool@/postgres?host=/home/pg'")
        assert host("psql -XAtc 'table t'") == "7\n7\n"


def check_library(root, top, compiler):
    """Builds a program by the pkg-config file, and runs it in the root, where the archive is somewhere else."""
    flags = host(f"PKG_CONFIG_PATH={top}/lib/pkgconfig pkg-config --cflags --libs spool").strip()
    host(f"{compiler} {SOURCE}/tests/api/consume.c {flags} -Wl,-rpath,'/home/any where/{top.name}/lib' "
         f"-o {root.home}/consume")
    root.expect("SPOOL_DIR=log ./consume consume numbers -p 0 -g library --reset earliest -F '%o %v\\n'",
                "".join(f"{n} {n + 1}\n" for n in range(12)))


def check_beside_host_libraries(work, top, s3, https):
    """On this machine, which has other versions of the libraries; `work` is an ordinary directory."""
    environment = os.environ | s3.env | {"AWS_ENDPOINT_URL": https, "AWS_CA_BUNDLE": f"{work}/cert.pem",
                                         "SPOOL_DIR": f"{work}/own/home/tiered"}
    flags = host(f"PKG_CONFIG_PATH={top}/lib/pkgconfig pkg-config --cflags --libs spool").strip()
    host(f"cc {SOURCE}/tests/api/consume.c {flags} -Wl,-rpath,{top}/lib -o {work}/consume")
    consume = f"{work}/consume consume t -p 0 -g library --reset earliest -F '%o %v\\n'"
    got = host(f"LD_PRELOAD='libssl.so.3 libcurl.so.4 libstdc++.so.6' {consume}", env=environment)
    assert got == "".join(f"{n} {n + 1}\n" for n in range(1000)), got

    (top / "lib/spool/libspool-curl.so.4").unlink()
    refused = subprocess.run([top / "bin/spool", "consume", "t"], env=environment, capture_output=True, text=True)
    assert refused.returncode != 0 and "unpack spool's archive again" in refused.stderr, refused


def main():
    if os.geteuid() != 0:
        sys.exit("archive.py needs root, to enter the roots")
    os.umask(0o022)
    (archive,) = (SOURCE / "build/dist").glob("spool-*-linux-*.tar.gz")
    tools = SOURCE / "build/archive/tools"
    (old_glibc,) = tools.glob("*/sysroot/lib64")
    (old_compiler,) = tools.glob("bin/*-conda-linux-gnu-gcc")
    own_glibc = Path(host("cc -print-file-name=libc.so.6").strip()).resolve().parent
    with tempfile.TemporaryDirectory(prefix="spool-archive.") as directory, Moto() as s3:
        work = Path(directory)
        top = check_contents(archive, work)
        host("apt-get -qq -o APT::Sandbox::User=root download busybox-static bash-static; "
             "dpkg-deb -x busybox*.deb busybox; dpkg-deb -x bash*.deb bash; "
             "new='openssl req -x509 -newkey rsa:2048 -nodes -addext subjectAltName=IP:127.0.0.1'; "
             "$new -subj /CN=other -keyout other.key -out other.pem 2>/dev/null; "
             "$new -subj /CN=server -keyout key.pem -out cert.pem 2>/dev/null; "
             "openssl pkcs12 -export -legacy -nokeys -in cert.pem -passout pass:secret -out legacy.p12", cwd=work)
        (busybox,) = (work / "busybox").glob("**/bin/busybox")
        (bash,) = (work / "bash").glob("**/bin/bash-static")
        proxy = FaultProxy(s3.endpoint)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(work / "cert.pem", work / "key.pem")
        proxy.socket = tls.wrap_socket(proxy.socket, server_side=True)

        for name, glibc, ca_path, compiler in (
                ("old", old_glibc, "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", old_compiler),
                ("own", own_glibc, "etc/ssl/certs/ca-certificates.crt", "cc")):
            root = Root(work / name, glibc, busybox, bash)
            for file in archive, *work.glob("*.pem"), work / "legacy.p12":
                shutil.copyfile(file, root.home / file.name)
            ca_file = root.path / ca_path
            ca_file.parent.mkdir(parents=True)
            shutil.copy(work / "other.pem", ca_file)

            @contextlib.contextmanager
            def trusted(ca_file=ca_file):
                shutil.copy(work / "cert.pem", ca_file)
                yield
                shutil.copy(work / "other.pem", ca_file)

            banner = root.output("/lib64/libc.so.6").splitlines()[0]
            assert name != "old" or "version {}.{}".format(*OLDEST_GLIBC) in banner, banner
            root.expect(f"id -u; mkdir bin 'any where'; tar -xzf {archive.name} -C 'any where'; "
                        f"ln -s '../any where/{top.name}/bin/spool' bin", f"{USER}\n")
            check_local_commands(root, archive.name.split("-")[1])
            check_databases(root)
            check_broker(root, trusted)
            check_offload(root, trusted, s3, proxy.endpoint.replace("http:", "https:"))
            check_library(root, top, compiler)
            print(f"the archive works with {banner}", flush=True)
        check_beside_host_libraries(work, top, s3, proxy.endpoint.replace("http:", "https:"))
        print("the archive works beside this machine's libraries")


if __name__ == "__main__":
    main()
