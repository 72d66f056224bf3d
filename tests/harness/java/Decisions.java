import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import kafka.security.authorizer.AclAuthorizer;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.security.authorizer.AclEntry;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;
import org.apache.kafka.server.authorizer.Authorizer;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Runs authorization requests against Kafka's authorizers: {@code Decisions zookeeper|kraft FILE}.
 *
 * Each line of the file is a command with tab-separated fields. Types, operations and permissions are Kafka's codes.
 * {@code authorizer SUPER_USERS ALLOW_EVERYONE} starts a new authorizer, {@code acl TYPE PATTERN NAME PRINCIPAL HOST
 * OPERATION PERMISSION} adds an ACL, and {@code ask PRINCIPAL HOST OPERATION TYPE NAME} authorizes a request and prints
 * {@code allowed} or {@code denied}.
 */
public class Decisions {
    /** Creates an authorizer with the given ACLs. */
    private interface Mode {
        Authorizer authorizer(String superUsers, boolean allowEveryone, List<AclBinding> acls) throws Exception;
    }

    public static void main(String[] arguments) throws Exception {
        Mode mode = arguments[0].equals("zookeeper") ? new ZooKeeperMode() : new KraftMode();
        var out = new StringBuilder();
        String[] settings = null;
        Authorizer authorizer = null;
        var acls = new ArrayList<AclBinding>();
        for (String line : Files.readAllLines(Path.of(arguments[1]))) {
            String[] fields = line.split("\t", -1);
            switch (fields[0]) {
                case "authorizer" -> {
                    settings = fields;
                    authorizer = null;
                    acls.clear();
                }
                case "acl" -> acls.add(acl(fields));
                case "ask" -> {
                    if (authorizer == null) {
                        authorizer = mode.authorizer(settings[1], Boolean.parseBoolean(settings[2]), acls);
                    }
                    out.append(authorize(authorizer, fields) ? "allowed\n" : "denied\n");
                }
                default -> throw new IllegalArgumentException(line);
            }
        }
        System.out.print(out);
    }

    private static AclBinding acl(String[] fields) {
        var pattern = new ResourcePattern(ResourceType.fromCode(Byte.parseByte(fields[1])), fields[3],
                PatternType.fromCode(Byte.parseByte(fields[2])));
        var entry = new AccessControlEntry(fields[4], fields[5], AclOperation.fromCode(Byte.parseByte(fields[6])),
                AclPermissionType.fromCode(Byte.parseByte(fields[7])));
        return new AclBinding(pattern, entry);
    }

    private static boolean authorize(Authorizer authorizer, String[] fields) throws Exception {
        var resource = new ResourcePattern(ResourceType.fromCode(Byte.parseByte(fields[4])), fields[5], PatternType.LITERAL);
        var action = new Action(AclOperation.fromCode(Byte.parseByte(fields[3])), resource, 1, false, false);
        var context = new RequestContext(parsePrincipal(fields[1]), InetAddress.getByName(fields[2]));
        return authorizer.authorize(context, List.of(action)).get(0) == AuthorizationResult.ALLOWED;
    }

    private static Map<String, String> settings(String superUsers, boolean allowEveryone) {
        return Map.of("super.users", superUsers, "allow.everyone.if.no.acl.found", Boolean.toString(allowEveryone));
    }

    /** Parses {@code TYPE:NAME}. Kafka's {@code SecurityUtils} is not in the same package in every release. */
    private static KafkaPrincipal parsePrincipal(String text) {
        String[] parts = text.split(":", 2);
        return new KafkaPrincipal(parts[0], parts[1]);
    }

    private record RequestContext(KafkaPrincipal principal, InetAddress clientAddress) implements AuthorizableRequestContext {
        @Override
        public String listenerName() {
            return "PLAINTEXT";
        }

        @Override
        public SecurityProtocol securityProtocol() {
            return SecurityProtocol.PLAINTEXT;
        }

        @Override
        public int requestType() {
            return 0;
        }

        @Override
        public int requestVersion() {
            return 0;
        }

        @Override
        public String clientId() {
            return "decisions";
        }

        @Override
        public int correlationId() {
            return 0;
        }
    }

    private static final class KraftMode implements Mode {
        @Override
        public Authorizer authorizer(String superUsers, boolean allowEveryone, List<AclBinding> acls) throws Exception {
            var authorizer = new StandardAuthorizer();
            registerMetrics(authorizer);
            authorizer.configure(settings(superUsers, allowEveryone));
            authorizer.completeInitialLoad();
            for (AclBinding acl : new HashSet<>(acls)) {
                authorizer.addAcl(Uuid.randomUuid(), StandardAcl.fromAclBinding(acl));
            }
            return authorizer;
        }

        /** Registers the metrics that the authorizer requires from Kafka 4.1 on. */
        private static void registerMetrics(StandardAuthorizer authorizer) throws Exception {
            for (var method : authorizer.getClass().getMethods()) {
                if (method.getName().equals("withPluginMetrics")) {
                    var metrics = Class.forName("org.apache.kafka.common.metrics.internals.PluginMetricsImpl");
                    method.invoke(authorizer, metrics.getConstructor(Metrics.class, Map.class)
                            .newInstance(new Metrics(), Map.of()));
                }
            }
        }
    }

    /** Injects the settings and ACLs into the authorizer's fields, so that no ZooKeeper is needed. */
    private static final class ZooKeeperMode implements Mode {
        @Override
        public Authorizer authorizer(String superUsers, boolean allowEveryone, List<AclBinding> acls) throws Exception {
            var authorizer = new AclAuthorizer();
            Set<KafkaPrincipal> principals = new HashSet<>();
            for (String principal : superUsers.split(";")) {
                principals.add(parsePrincipal(principal));
            }
            set(authorizer, "superUsers", immutable(principals));
            set(authorizer, "shouldAllowEveryoneIfNoAclIsFound", allowEveryone);
            var byPattern = new HashMap<ResourcePattern, Set<AclEntry>>();
            for (AclBinding acl : acls) {
                byPattern.computeIfAbsent(acl.pattern(), pattern -> new HashSet<>()).add(new AclEntry(acl.entry()));
            }
            byPattern.forEach((pattern, entries) ->
                    authorizer.updateCache(pattern, new AclAuthorizer.VersionedAcls(immutable(entries), 1)));
            return authorizer;
        }

        private static <T> scala.collection.immutable.Set<T> immutable(Set<T> set) {
            return CollectionConverters.asScala(set).toSet();
        }

        private static void set(AclAuthorizer authorizer, String field, Object value) throws Exception {
            var found = AclAuthorizer.class.getDeclaredField(field);
            found.setAccessible(true);
            found.set(authorizer, value);
        }
    }
}
