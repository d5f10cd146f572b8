"""API keys, error codes and compression codecs of the Kafka protocol that several tests name."""

OFFSET_COMMIT, OFFSET_FETCH, TXN_OFFSET_COMMIT = 8, 9, 28
FIND_COORDINATOR, INIT_PRODUCER_ID, ADD_PARTITIONS, END_TXN, DESCRIBE_CONFIGS = 10, 22, 24, 26, 32
REQUEST_TIMED_OUT = 7
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
