package example;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.policy.CreateTopicPolicy;

/** Plugins that a controller must load, and a client that keeps testing them. */
public class Plugins {
    /** Rejects the topic that its own config key names. */
    public static class Policy implements CreateTopicPolicy {
        private Object forbidden;

        public void configure(Map<String, ?> configs) {
            forbidden = configs.get("example.forbidden.topic");
        }

        public void validate(RequestMetadata request) {
            if (request.topic().equals(forbidden)) {
                throw new PolicyViolationException("this name is reserved");
            }
        }

        public void close() {}
    }

    /** Renames the user `admin`, and forwards principals in a format that Kafka's builder cannot read. */
    public static class Builder implements KafkaPrincipalBuilder, KafkaPrincipalSerde {
        public KafkaPrincipal build(AuthenticationContext context) {
            String name = context instanceof SaslAuthenticationContext sasl ? sasl.server().getAuthorizationID() : "broker";
            return new KafkaPrincipal("User", name.equals("admin") ? "operator" : name);
        }

        public byte[] serialize(KafkaPrincipal principal) {
            return principal.getName().getBytes(UTF_8);
        }

        public KafkaPrincipal deserialize(byte[] bytes) {
            return new KafkaPrincipal("User", new String(bytes, UTF_8));
        }
    }

    /** Takes the properties files of `admin` and `mallory`, and prints the result of each request that has one. */
    public static void main(String[] files) throws Exception {
        Admin admin = Admin.create(Utils.loadProps(files[0])), mallory = Admin.create(Utils.loadProps(files[1]));
        while (true) {
            create(admin, "forbidden");
            create(mallory, "unauthorized");
            Thread.sleep(500);
        }
    }

    private static void create(Admin client, String topic) throws InterruptedException {
        try {
            client.createTopics(List.of(new NewTopic(topic, 1, (short) 1)), new CreateTopicsOptions().timeoutMs(5000)).all().get();
            System.out.println("result: " + topic + " created");
        } catch (ExecutionException error) {
            if (!(error.getCause() instanceof RetriableException)) {
                System.out.println("result: " + topic + " " + error.getCause().getClass().getSimpleName());
            }
        }
    }
}
