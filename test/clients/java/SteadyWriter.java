import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Two producers with default settings, for test/soak/degraded-disk-clients.ts. Arguments: BOOTSTRAP SECONDS. */
public class SteadyWriter {
  public static void main(String[] args) throws InterruptedException {
    for (String topic : new String[] {"java", "java-flushed"}) {
      new Thread(() -> write(args[0], topic)).start();
    }
    Thread.sleep(1000 * Long.parseLong(args[1]));
    System.exit(0);
  }

  private static void write(String bootstrap, String topic) {
    Map<String, Object> config = Map.of("bootstrap.servers", bootstrap);
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    for (int number = 0; ; number++) {
      try {
        Thread.sleep(50);
        long startMs = System.currentTimeMillis();
        producer.send(new ProducerRecord<>(topic, String.valueOf(number))).get();
        System.out.println(topic + " " + number + " " + startMs + " " + System.currentTimeMillis());
      } catch (ExecutionException | InterruptedException error) {
        System.err.println(topic + " " + error);
      }
    }
  }
}
