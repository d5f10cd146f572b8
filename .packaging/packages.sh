# Sourced: the packages that spool is built with.
# shellcheck shell=sh disable=SC2034

# Debian's g++ and cmake are too old to build spool, but other systems with apt have newer ones.
debian_tools='g++ cmake ninja-build pkg-config'
debian_libraries='libcli11-dev libfmt-dev libsimdjson-dev
	libsnappy-dev zlib1g-dev libzstd-dev liblz4-dev libxxhash-dev libisal-dev libuv1-dev libssl-dev
	librdkafka-dev libcurl4-openssl-dev libexpat1-dev libre2-dev libpq-dev libsqlite3-dev'
debian_optional='git libgtest-dev libgmock-dev libprotobuf-dev libprotoc-dev libraft-dev lowdown'

arch=$(uname -m)
conda_target=$arch-conda-linux-gnu
conda_platform=linux-${arch#x86_}
conda_glibc=2.28
conda_compiler=gxx_impl_$conda_platform=16
conda_cmake=cmake=4.4
conda_tools="$conda_compiler sysroot_$conda_platform=$conda_glibc $conda_cmake ninja=1 pkg-config"
# Later versions of libcurl and SQLite need ICU. librdkafka is the version of Debian 13; 2.14 drops the
# bootstrap connection and waits 50 ms before it opens another. CRC32C is slower in ISA-L 2.32.
conda_archive_libraries='cli11=2.4 expat=2 fmt=10.1 isa-l=2.31
	libcurl=8.20 libpq=17 libprotobuf=3.21 librdkafka=2.8 libsqlite=3.50 libuv=1 lz4-c=1 openssl=3.5
	pcre2=10 simdjson=3 xxhash=0.8 zlib=1 zstd-static=1'
# The archive takes these two from Debian. Later versions of RE2 need Abseil.
conda_libraries="$conda_archive_libraries re2=2023.03 snappy=1.1.10"
