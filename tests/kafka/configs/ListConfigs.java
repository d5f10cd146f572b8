// Prints the documented configs of the Apache Kafka on the class path, one on a line: the kind, the name and the
// default, separated by tabs. A config without a default has only two fields.

import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.server.config.AbstractKafkaConfig;
import org.apache.kafka.storage.internals.log.LogConfig;

public class ListConfigs {
    static void print(String kind, ConfigDef all) {
        for (ConfigDef.ConfigKey key : all.configKeys().values()) {
            if (key.internalConfig) continue;
            String preset = key.hasDefault() ? ConfigDef.convertToString(key.defaultValue, key.type) : null;
            System.out.println(kind + "\t" + key.name + (preset == null ? "" : "\t" + preset));
        }
    }

    public static void main(String[] arguments) {
        print("producer", ProducerConfig.configDef());
        print("consumer", ConsumerConfig.configDef());
        print("admin", AdminClientConfig.configDef());
        print("topic", LogConfig.configDefCopy());
        print("broker", AbstractKafkaConfig.CONFIG_DEF);
    }
}
