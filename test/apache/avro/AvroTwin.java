import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.File;
import java.util.ArrayList;
import java.util.List;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.NameValidator;
import org.apache.avro.ParseContext;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Reads pairs of schemas from one JSON file, and writes what Apache Avro makes of them to another. */
public class AvroTwin {
  public static void main(String[] args) throws Exception {
    ObjectMapper json = new ObjectMapper();
    List<ObjectNode> answers = new ArrayList<>();
    for (JsonNode pair : json.readTree(new File(args[0]))) {
      ObjectNode answer = json.createObjectNode();
      Schema old = parse(pair, "old", answer);
      Schema next = parse(pair, "next", answer);
      if (old != null && next != null) {
        answer.put("backward", reads(next, old)).put("forward", reads(old, next));
      }
      answers.add(answer);
    }
    json.writeValue(new File(args[1]), answers);
  }

  /** Notes the schema's text with its references by name and inlined, or null if it is invalid. */
  @SuppressWarnings("deprecation")
  static Schema parse(JsonNode pair, String key, ObjectNode answer) {
    ParseContext context = new ParseContext(NameValidator.STRICT_VALIDATOR);
    Schema.Parser parser = new Schema.Parser(context);
    List<Schema> references = new ArrayList<>();
    try {
      for (JsonNode text : pair.get("dependencies")) references.add(parser.parse(text.asText()));
      Schema schema = parser.parse(pair.get(key).asText());
      answer.putArray(key).add(schema.toString(references, false)).add(schema.toString());
      return schema;
    } catch (RuntimeException invalid) {
      answer.putNull(key);
      if ("Schema fields not set yet".equals(invalid.getMessage())) answer.put("hasStumbled", true);
      if (namesPlaceholder(String.valueOf(invalid.getMessage()), context)) {
        answer.put("hasPlaceholder", true);
      }
      return null;
    }
  }

  /** Whether the type that a refusal is about holds a name that the parser has not resolved. */
  static boolean namesPlaceholder(String refusal, ParseContext context) {
    String redefined = "Can't redefine: ";
    String type =
        refusal.startsWith(redefined)
            ? String.valueOf(context.getNamedSchema(refusal.substring(redefined.length())))
            : refusal;
    return type.contains("UnresolvedSchema_");
  }

  static boolean reads(Schema reader, Schema writer) {
    try {
      return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType()
          == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
    } catch (AvroRuntimeException ambiguousAlias) {
      return false;
    }
  }
}
