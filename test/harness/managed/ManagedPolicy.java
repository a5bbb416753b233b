import java.util.List;
import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.server.policy.AlterConfigPolicy;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** Wants segments of at least 50 MB, and refuses the keys in the broker's `managed.forbidden.keys`. */
public class ManagedPolicy implements CreateTopicPolicy, AlterConfigPolicy {
  private static final long SEGMENT_BYTES_MIN = 50L * 1024 * 1024;

  private List<String> forbidden = List.of();

  @Override
  public void configure(Map<String, ?> settings) {
    forbidden = List.of(String.valueOf(settings.get("managed.forbidden.keys")).split(","));
  }

  @Override
  public void validate(CreateTopicPolicy.RequestMetadata request) {
    check(request.topic(), request.configs());
  }

  @Override
  public void validate(AlterConfigPolicy.RequestMetadata request) {
    check(request.resource().name(), request.configs());
  }

  private void check(String name, Map<String, String> configs) {
    // The broker's internal topics pass both policies too.
    if (name.startsWith("__")) return;
    // The answer names no setting, so that a client cannot rely on its text.
    String segmentBytes = configs.get("segment.bytes");
    boolean isTooSmall = segmentBytes != null && Long.parseLong(segmentBytes) < SEGMENT_BYTES_MIN;
    if (isTooSmall || forbidden.stream().anyMatch(configs::containsKey)) {
      throw new PolicyViolationException("The service does not allow these settings");
    }
  }

  @Override
  public void close() {}
}
