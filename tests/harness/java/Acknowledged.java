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
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;

/** What a cluster has acknowledged to a client, whether it still says so, and whether it has more than was asked for. */
class Acknowledged {
    /** What is said of a thing that has no value of its own. */
    static final String THERE = "there";
    private static final int ATTEMPTS = 60;
    private static final long PAUSE_MILLIS = 500;

    /** The value of each thing, null if it is gone. Left out is what may be either way. */
    private final Map<String, String> values = new TreeMap<>();
    private final Map<String, ConfigResource> resources = new HashMap<>();
    /** Every thing that was ever asked for, whatever came of it. */
    private final Set<String> asked = new TreeSet<>();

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

    void ask(String thing) {
        asked.add(thing);
    }

    /** Learns from the file what runs before this one have asked for, and leaves all of it there for the next. */
    void shareAsked(Path file) throws IOException {
        if (Files.exists(file)) {
            asked.addAll(Files.readAllLines(file));
        }
        Files.write(file, asked);
    }

    void take(String thing, String value) {
        values.put(thing, value);
    }

    /** Whether this is so is not known any more. */
    void doubt(String thing) {
        values.remove(thing);
    }

    /** The configs of a topic go with it. */
    void forgetConfigs(String topic) {
        var resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        resources.remove(resource.toString());
        values.keySet().removeIf(thing -> thing.startsWith(nameOf(resource, "")));
    }

    /** Where the cluster says otherwise, once it had the time to tell each of its brokers. */
    List<String> contradictions(Admin admin) throws InterruptedException {
        for (int attempt = 1; ; attempt++) {
            List<String> contradictions;
            try {
                contradictions = compare(said(admin));
            } catch (ExecutionException e) {
                contradictions = List.of("no answer: " + e.getMessage());
            }
            if (contradictions.isEmpty() || attempt == ATTEMPTS) {
                return contradictions;
            }
            Thread.sleep(PAUSE_MILLIS);
        }
    }

    private List<String> compare(Map<String, String> said) {
        var contradictions = new ArrayList<String>();
        values.forEach((thing, value) -> {
            if (!Objects.equals(value, said.get(thing))) {
                contradictions.add(thing + ": " + value + " was acknowledged, and it is " + said.get(thing));
            }
        });
        said.forEach((thing, value) -> {
            if (thing.contains("churn") && !asked.contains(thing)) {
                contradictions.add(thing + ": nobody asked for it, and it is " + value);
            }
        });
        return contradictions;
    }

    private Map<String, String> said(Admin admin) throws ExecutionException, InterruptedException {
        var said = new HashMap<String, String>();
        admin.listTopics().names().get().forEach(name -> said.put("topic " + name, THERE));
        admin.describeAcls(AclBindingFilter.ANY).values().get().forEach(acl -> said.put("acl " + acl, THERE));
        admin.describeUserScramCredentials().all().get().forEach((user, description) -> description.credentialInfos().stream()
                .filter(info -> info.mechanism() == ScramMechanism.SCRAM_SHA_256)
                .forEach(info -> said.put("user " + user, String.valueOf(info.iterations()))));
        admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().forEach((entity, quotas) ->
                quotas.forEach((key, value) -> said.put(quota(entity, key), value.toString())));
        // Clients without a login are not told.
        if (values.keySet().stream().anyMatch(thing -> thing.startsWith("token "))) {
            admin.describeDelegationToken().delegationTokens().get().forEach(token -> said.put("token " + token.tokenInfo().tokenId(), THERE));
        }
        for (var described : admin.describeConfigs(resources.values()).values().entrySet()) {
            ConfigResource resource = described.getKey();
            entries(described.getValue()).stream()
                    .filter(entry -> entry.source() == sourceOf(resource))
                    .forEach(entry -> said.put(nameOf(resource, entry.name()), entry.value()));
        }
        return said;
    }

    /** None of a topic that is gone, as one may be whose deletion had no answer. */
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

    /** Of values that were set at the resource itself. */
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
