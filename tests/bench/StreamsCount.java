// Counts the JSON records of a topic by their field "user" with Kafka Streams, exactly once, and
// prints the seconds until the counts include them all. totals.py runs this source file.
//
//     StreamsCount.java BOOTSTRAP INPUT OUTPUT RECORDS

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Produced;

public class StreamsCount {
  private static final ObjectMapper JSON = new ObjectMapper();

  private static String user(byte[] value) {
    try {
      return JSON.readTree(value).get("user").asText();
    } catch (IOException problem) {
      throw new UncheckedIOException(problem);
    }
  }

  public static void main(String[] args) throws Exception {
    var properties = new Properties();
    properties.put("bootstrap.servers", args[0]);
    properties.put("application.id", args[2]);
    properties.put("processing.guarantee", "exactly_once_v2");
    properties.put("state.dir", Files.createTempDirectory("streams").toString());
    // Like spool, it keeps its state in memory.
    properties.put("dsl.store.suppliers.class",
        "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers");

    var left = new AtomicLong(Long.parseLong(args[3]));
    var counts = new HashMap<String, Long>();
    var done = new CountDownLatch(1);
    var builder = new StreamsBuilder();
    builder.stream(args[1], Consumed.with(Serdes.ByteArray(), Serdes.ByteArray()))
        .groupBy((key, value) -> user(value), Grouped.with(Serdes.String(), Serdes.ByteArray()))
        .count()
        .toStream()
        .peek((user, count) -> {
          if (left.addAndGet(counts.getOrDefault(user, 0L) - count) == 0) done.countDown();
          counts.put(user, count);
        })
        .to(args[2], Produced.with(Serdes.String(), Serdes.Long()));
    try (var streams = new KafkaStreams(builder.build(), properties)) {
      streams.setStateListener((now, before) -> {
        if (now == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
      });
      long start = System.nanoTime();
      streams.start();
      done.await();
      System.out.println((System.nanoTime() - start) / 1e9);
    }
  }
}
