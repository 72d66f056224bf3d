import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialsDescription;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.utils.Sanitizer;

/** Tracks the changes that a cluster has acknowledged, and detects lost or unrequested ones. */
class Acknowledged {
    /** The value of an entity that only exists or does not, such as a topic. */
    static final String PRESENT = "present";
    private static final int ATTEMPTS = 60;
    private static final long PAUSE_MILLIS = 500;

    /** The expected value of each entity; null if it was deleted. Entities with an unknown outcome are absent. */
    private final Map<String, String> values = new TreeMap<>();
    private final Map<String, ConfigResource> resources = new HashMap<>();
    /** Every entity that a request has tried to create or change, regardless of the outcome. */
    private final Set<String> requested = new TreeSet<>();

    static String quota(ClientQuotaEntity entity, String key) {
        return "quota " + new TreeMap<>(entity.entries()) + " " + key;
    }

    String config(ConfigResource resource, String key) {
        resources.put(resource.toString(), resource);
        return nameOf(resource, key);
    }

    private static String nameOf(ConfigResource resource, String key) {
        return "config " + resource + " " + key;
    }

    void markRequested(String entity) {
        requested.add(entity);
    }

    /** Merges the entities that earlier runs requested from the file, and writes the union back for the next run. */
    void mergeRequested(Path file) throws IOException {
        if (Files.exists(file)) {
            requested.addAll(Files.readAllLines(file));
        }
        Files.write(file, requested);
    }

    void expect(String entity, String value) {
        values.put(entity, value);
    }

    /** Stops checking an entity, because the outcome of its last change is unknown. */
    void markUnknown(String entity) {
        values.remove(entity);
    }

    /** Stops checking the configs of a deleted topic. */
    void forgetConfigs(String topic) {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        resources.remove(resource.toString());
        values.keySet().removeIf(entity -> entity.startsWith(nameOf(resource, "")));
    }

    /** Returns the mismatches that remain after the changes have had time to reach every broker. */
    List<String> mismatches(Admin admin) throws InterruptedException {
        for (int attempt = 1; ; attempt++) {
            List<String> mismatches;
            try {
                mismatches = compare(describe(admin));
            } catch (ExecutionException e) {
                mismatches = List.of("request failed: " + e.getMessage());
            }
            if (mismatches.isEmpty() || attempt == ATTEMPTS) {
                return mismatches;
            }
            Thread.sleep(PAUSE_MILLIS);
        }
    }

    private List<String> compare(Map<String, String> actual) {
        var mismatches = new ArrayList<String>();
        values.forEach((entity, value) -> {
            if (!Objects.equals(value, actual.get(entity))) {
                mismatches.add(entity + ": " + value + " was acknowledged, but the value is " + actual.get(entity));
            }
        });
        actual.forEach((entity, value) -> {
            if (entity.contains("churn") && !requested.contains(entity)) {
                mismatches.add(entity + ": never requested, but the value is " + value);
            }
        });
        return mismatches;
    }

    private Map<String, String> describe(Admin admin) throws ExecutionException, InterruptedException {
        var actual = new HashMap<String, String>();
        admin.listTopics().names().get().forEach(name -> actual.put("topic " + name, PRESENT));
        admin.describeAcls(AclBindingFilter.ANY).values().get().forEach(acl -> actual.put("acl " + acl, PRESENT));
        describeUsers(admin).forEach((user, description) -> description.credentialInfos().stream()
                .filter(info -> info.mechanism() == ScramMechanism.SCRAM_SHA_256)
                .forEach(info -> actual.put("user " + user, String.valueOf(info.iterations()))));
        admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().forEach((entity, quotas) ->
                quotas.forEach((key, value) -> actual.put(quota(entity, key), value.toString())));
        // Unauthenticated clients cannot describe tokens.
        if (values.keySet().stream().anyMatch(entity -> entity.startsWith("token "))) {
            admin.describeDelegationToken().delegationTokens().get().forEach(token -> actual.put("token " + token.tokenInfo().tokenId(), PRESENT));
        }
        for (var described : admin.describeConfigs(resources.values()).values().entrySet()) {
            ConfigResource resource = described.getKey();
            entries(described.getValue()).stream()
                    .filter(entry -> entry.source() == sourceOf(resource))
                    .forEach(entry -> actual.put(nameOf(resource, entry.name()), entry.value()));
        }
        return actual;
    }

    /** Kafka 2.8 lists the names of the znodes. A user that is really stored under such a name is not found again. */
    private static Map<String, UserScramCredentialsDescription> describeUsers(Admin admin) throws ExecutionException, InterruptedException {
        var users = new HashMap<>(admin.describeUserScramCredentials().all().get());
        for (String listed : List.copyOf(users.keySet())) {
            if (listed.startsWith("churn%") && !users.containsKey(Sanitizer.desanitize(listed))) {
                String name = Sanitizer.desanitize(listed);
                users.remove(listed);
                users.put(name, admin.describeUserScramCredentials(List.of(name)).description(name).get());
            }
        }
        return users;
    }

    /** Returns no entries for a missing topic: a deletion without a response may have succeeded. */
    private static Collection<ConfigEntry> entries(Future<Config> described) throws ExecutionException, InterruptedException {
        try {
            return described.get().entries();
        } catch (ExecutionException e) {
            if (e.getCause() instanceof UnknownTopicOrPartitionException) {
                return List.of();
            }
            throw e;
        }
    }

    /** Returns the source of values that are set on the resource itself. */
    private static ConfigEntry.ConfigSource sourceOf(ConfigResource resource) {
        return switch (resource.type()) {
            case TOPIC -> ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG;
            case BROKER -> resource.isDefault()
                    ? ConfigEntry.ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
                    : ConfigEntry.ConfigSource.DYNAMIC_BROKER_CONFIG;
            default -> throw new IllegalArgumentException(resource.toString());
        };
    }
}
