import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HexFormat;
import javax.security.auth.x500.X500Principal;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

/** Reads lines "name rules" and prints the user of each, or "refused". All values are in hex. */
public class Principals {
  public static void main(String[] args) throws Exception {
    HexFormat hex = HexFormat.of();
    for (String line : new String(System.in.readAllBytes(), UTF_8).split("\n")) {
      String[] words = line.split(" ");
      String subject = new X500Principal(hex.parseHex(words[0])).getName();
      String rules = new String(hex.parseHex(words[1]), UTF_8);
      try {
        String user = SslPrincipalMapper.fromRules(rules).getName(subject);
        System.out.println(hex.formatHex(user.getBytes(UTF_8)));
      } catch (Exception refusal) {
        System.out.println("refused");
      }
    }
  }
}
