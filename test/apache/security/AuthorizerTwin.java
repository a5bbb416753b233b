import java.net.InetAddress;
import java.nio.file.*;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.common.utils.SecurityUtils;
import org.apache.kafka.metadata.authorizer.*;
import org.apache.kafka.server.authorizer.*;

/** Runs the script that authorizer-twin.ts wrote on StandardAuthorizer. Writes one line per question. */
public class AuthorizerTwin {
    record Caller(KafkaPrincipal principal, InetAddress clientAddress) implements AuthorizableRequestContext {
        public String listenerName() { return "PLAINTEXT"; }
        public SecurityProtocol securityProtocol() { return SecurityProtocol.PLAINTEXT; }
        public int requestType() { return 0; }
        public int requestVersion() { return 0; }
        public String clientId() { return ""; }
        public int correlationId() { return 0; }
    }

    public static void main(String[] args) throws Exception {
        StandardAuthorizer authorizer = null;
        StringBuilder answers = new StringBuilder();
        for (String line : Files.readAllLines(Path.of(args[0]))) {
            String[] words = line.split(" ");
            switch (words[0]) {
                case "new" -> authorizer = start(words[1]);
                case "acl" -> authorizer.addAcl(Uuid.randomUuid(), acl(words));
                case "ask" -> answers.append(ask(authorizer, words)).append('\n');
                case "filter" -> answers.append(count(authorizer, words)).append('\n');
                default -> throw new IllegalArgumentException(line);
            }
        }
        Files.writeString(Path.of(args[1]), answers);
    }

    static StandardAuthorizer start(String allowsWithoutAcl) {
        StandardAuthorizer authorizer = new StandardAuthorizer();
        authorizer.configure(Map.of("super.users", "User:root", "allow.everyone.if.no.acl.found", allowsWithoutAcl));
        authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
        authorizer.completeInitialLoad();
        return authorizer;
    }

    static StandardAcl acl(String[] words) {
        return new StandardAcl(
            ResourceType.fromCode(Byte.parseByte(words[1])), text(words[2]), PatternType.fromCode(Byte.parseByte(words[3])),
            text(words[4]), text(words[5]),
            AclOperation.fromCode(Byte.parseByte(words[6])), AclPermissionType.fromCode(Byte.parseByte(words[7])));
    }

    static String text(String word) {
        return word.isEmpty() ? null : word;
    }

    static String ask(Authorizer authorizer, String[] words) throws Exception {
        Caller caller = new Caller(SecurityUtils.parseKafkaPrincipal(words[1]), InetAddress.getByName(words[2]));
        ResourcePattern resource = new ResourcePattern(ResourceType.valueOf(words[4]), words[5], PatternType.LITERAL);
        Action action = new Action(AclOperation.valueOf(words[3]), resource, 1, false, false);
        return authorizer.authorize(caller, List.of(action)).get(0) + " "
            + authorizer.authorizeByResourceType(caller, AclOperation.WRITE, ResourceType.TOPIC);
    }

    static int count(Authorizer authorizer, String[] words) {
        StandardAcl it = acl(words);
        AclBindingFilter filter = new AclBindingFilter(
            new ResourcePatternFilter(it.resourceType(), it.resourceName(), it.patternType()),
            new AccessControlEntryFilter(it.principal(), it.host(), it.operation(), it.permissionType()));
        int count = 0;
        for (AclBinding ignored : authorizer.acls(filter)) count++;
        return count;
    }
}
