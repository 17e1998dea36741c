// Reads all that is committed in some topics with Kafka's own consumer, and prints a line for each
// message: topic, partition, key, and the value in base64. It fails if a message is not in the partition
// that Kafka's own producer would have chosen for its key.
//
// Usage: java -cp 'JARS/*' kafka-read.java HOST:PORT TOPIC...
import java.io.BufferedOutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.internals.BuiltInPartitioner;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

class Read {
  public static void main(String[] args) {
    Map<String, Object> config =
        Map.of("bootstrap.servers", args[0], "isolation.level", "read_committed", "fetch.max.wait.ms", 20);
    var bytes = new ByteArrayDeserializer();
    try (var consumer = new KafkaConsumer<>(config, bytes, bytes);
        var out = new PrintStream(new BufferedOutputStream(System.out))) {
      var partitions =
          Arrays.stream(args, 1, args.length)
              .flatMap(topic -> consumer.partitionsFor(topic).stream())
              .map(p -> new TopicPartition(p.topic(), p.partition()))
              .toList();
      consumer.assign(partitions);
      consumer.seekToBeginning(partitions);
      var ends = consumer.endOffsets(partitions);
      while (partitions.stream().anyMatch(p -> consumer.position(p) < ends.get(p))) {
        for (var message : consumer.poll(Duration.ofMillis(100))) {
          var key = new String(message.key());
          var count = consumer.partitionsFor(message.topic()).size();
          if (message.partition() != BuiltInPartitioner.partitionForKey(message.key(), count)) {
            throw new IllegalStateException("the key " + key + " is in partition " + message.partition());
          }
          var value = Base64.getEncoder().encodeToString(message.value());
          out.println(message.topic() + "\t" + message.partition() + "\t" + key + "\t" + value);
        }
      }
    }
  }
}
