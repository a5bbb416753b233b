import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Java's client for the security checks. ../security/client.ts describes input and output. */
public class Secured {
  private final String topic;
  private final KafkaProducer<String, String> producer;
  private final KafkaConsumer<String, String> consumer;

  Secured(String topic, Map<String, Object> config) {
    this.topic = topic;
    if (config.get("sasl.oauthbearer.token.endpoint.url") instanceof String url) {
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
    }
    producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    config.putAll(Map.of("group.id", topic, "auto.offset.reset", "earliest"));
    consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
  }

  void exchange(String value) throws Exception {
    for (int partition = 0; partition < 3; partition++) {
      producer.send(new ProducerRecord<>(topic, partition, null, value)).get();
    }
    var values = new ArrayList<String>();
    while (values.size() < 3) {
      consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
    }
    consumer.commitSync();
    System.out.println(topic + " " + value + ": " + String.join(" ", values));
  }

  public static void main(String[] args) throws Exception {
    var json = new ObjectMapper();
    var clients = new HashMap<String, Secured>();
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      var request = json.readTree(input.nextLine());
      Map<String, Object> config = json.readerForMapOf(String.class).readValue(request.get("java"));
      clients
          .computeIfAbsent(request.get("topic").asText(), topic -> new Secured(topic, config))
          .exchange(request.get("value").asText());
    }
  }
}
