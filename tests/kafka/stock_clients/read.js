// Usage: read.js BROKER COUNT TOPIC...
// Prints the first COUNT records that KafkaJS reads, as JSON lines of [topic, value].
const { Kafka, logLevel } = require("kafkajs");

const [broker, count, ...topics] = process.argv.slice(2);

function fail(error) {
  console.error(String(error));
  process.exit(1);
}

async function main() {
  // KafkaJS would log to stdout.
  const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING });
  const consumer = kafka.consumer({ groupId: "kafkajs" });
  consumer.on(consumer.events.CRASH, ({ payload }) => fail(payload.error));
  await consumer.connect();
  await consumer.subscribe({ topics, fromBeginning: true });
  let left = Number(count);
  await consumer.run({
    eachMessage: async ({ topic, message }) => {
      const line = JSON.stringify([topic, message.value.toString()]) + "\n";
      await new Promise((written) => process.stdout.write(line, written));
      if (--left === 0) process.exit(0);
    },
  });
}

main().catch(fail);
