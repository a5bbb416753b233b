import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.File;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.generic.GenericFixed;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.BinaryDecoder;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/** Reads schemas with a record each from one JSON file. Writes to another what Apache Avro reads in each, and its own bytes for that. */
public class AvroRecords {
  static final ObjectMapper json = new ObjectMapper();
  static final GenericData DATA = new GenericData().setFastReaderEnabled(false);

  public static void main(String[] args) throws Exception {
    List<Map<String, Object>> answers = new ArrayList<>();
    for (JsonNode sample : json.readTree(new File(args[0]))) {
      try {
        answers.add(answer(sample, answers.size() % 2 == 1));
      } catch (StackOverflowError endless) {
        // It cannot build its grammar if a record holds itself directly, even where no value does.
        answers.add(null);
      }
    }
    json.writeValue(new File(args[1]), answers);
  }

  /** The blocking encoder splits arrays and maps into blocks, and writes their sizes. */
  static Map<String, Object> answer(JsonNode sample, boolean isBlocking) throws Exception {
    Schema.Parser parser = new Schema.Parser().setValidateDefaults(false);
    Schema schema = null;
    for (JsonNode text : sample.get("texts")) schema = parser.parse(text.asText());
    BinaryDecoder decoder = DecoderFactory.get().binaryDecoder(sample.get("bytes").binaryValue(), null);
    Object datum = new GenericDatumReader<>(schema, schema, DATA).read(null, decoder);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    EncoderFactory factory = new EncoderFactory().configureBlockSize(64);
    Encoder encoder = isBlocking ? factory.blockingBinaryEncoder(bytes, null) : factory.binaryEncoder(bytes, null);
    new GenericDatumWriter<>(schema, DATA).write(datum, encoder);
    encoder.flush();
    String read = json.writeValueAsString(plain(schema, datum));
    return Map.of("read", read, "isAtEnd", decoder.isEnd(), "bytes", bytes.toByteArray());
  }

  /** The datum in the shape of Avro's JSON encoding. */
  static Object plain(Schema schema, Object datum) {
    Map<String, Object> object = new LinkedHashMap<>();
    switch (schema.getType()) {
      case RECORD:
        for (Schema.Field field : schema.getFields()) {
          object.put(field.name(), plain(field.schema(), ((GenericRecord) datum).get(field.pos())));
        }
        return object;
      case MAP:
        ((Map<?, ?>) datum).forEach((key, value) -> object.put(key.toString(), plain(schema.getValueType(), value)));
        return object;
      case ARRAY:
        return ((List<?>) datum).stream().map(item -> plain(schema.getElementType(), item)).toList();
      case UNION:
        Schema branch = schema.getTypes().get(DATA.resolveUnion(schema, datum));
        return datum == null ? null : Collections.singletonMap(branch.getFullName(), plain(branch, datum));
      case BYTES:
        return StandardCharsets.ISO_8859_1.decode(((ByteBuffer) datum).duplicate()).toString();
      case FIXED:
        return new String(((GenericFixed) datum).bytes(), StandardCharsets.ISO_8859_1);
      case STRING:
      case ENUM:
        return datum.toString();
      default:
        return datum;
    }
  }
}
